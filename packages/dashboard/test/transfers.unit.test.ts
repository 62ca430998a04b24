import assert from 'node:assert/strict'
import { Readable } from 'node:stream'
import { test } from 'node:test'
import type { OutgoingRecord } from '@vivarium/kafka-client'
import { importQuery } from '../src/api/records.ts'
import { Copier, type CopierOptions } from '../src/server/records/copier.ts'
import { csvCell } from '../src/server/records/csv.ts'
import { exported, streamOf } from '../src/server/records/export.ts'
import { Formats } from '../src/server/records/formats.ts'
import { Import } from '../src/server/records/import.ts'
import { recordsIn } from '../src/server/records/import-files.ts'
import { Transfer, TransferList } from '../src/server/records/transfer.ts'

const topic = { name: 'orders', partitions: [{}, {}], configs: [] } as never
const keepsAll = { keepsPartitions: 'true', keepsTimestamps: 'true' }

async function importFile(file: string | object, options = {}, transfer = new Transfer('import')) {
  const query = importQuery.parse({ as: typeof file === 'string' ? 'csv' : 'jsonl', ...options })
  const bytes = Buffer.from(typeof file === 'string' ? file : JSON.stringify({ offset: 0, size: 0, ...file }))
  const batches: OutgoingRecord[][] = []
  const records = recordsIn(Readable.from([bytes.subarray(0, 1), bytes.subarray(1)]), query.as)
  await new Import(topic, query, null, new Formats()).run(
    records,
    transfer,
    async one => void batches.push(one),
  )
  return { first: batches[0]?.[0], sizes: batches.map(({ length }) => length), ...transfer.view }
}

test('an import keeps partitions and timestamps only on request', async () => {
  const plain = { topic: 'orders', key: null, value: Buffer.from('x'), headers: [] }
  for (const [time, timestampMs] of [
    ['0', 0],
    ['1500', 1_500],
    ['1970-01-01 02:00:01.5+02:00', 1_500],
  ]) {
    const file = ` Partition ,timestamp,value\n1,${time},x`
    assert.deepEqual((await importFile(file, keepsAll)).first, { ...plain, partition: 1, timestampMs })
    assert.deepEqual((await importFile(file)).first, plain)
  }
  for (const file of ['partition,timestamp,value\n,,x', { value: 'x', headers: null }])
    assert.deepEqual((await importFile(file, keepsAll)).first, plain)
  assert.deepEqual((await importFile('x', { as: 'lines' })).first, plain)
})

test('an import rejects a record whose original bytes cannot be reconstructed', async () => {
  const int32 = { format: 'int32', raw: 'AAAABw==' }
  // biome-ignore format: a table
  const refusals: [file: string | object, RegExp][] = [
    ...[2, -1, 0.5].map((partition): [object, RegExp] => [{ value: '', partition }, /line 1: orders has no partition/]),
    ...['1e3', 'x 2026-01-02T10:00Z', '2026-01-02 10:00Z (x)'].map((time): [string, RegExp] => [`timestamp,value\n${time},x`, /line 2: the timestamp/]),
    [{ value: { text: 'a', cut: 9, format: 'int32' } }, /only the beginning of 9 bytes/],
    [{ value: { base64: '!AA' } }, /not valid base64/],
    [{ value: { text: '', raw: 1 } }, /not valid base64/],
    [{ value: '', key: { text: '8', ...int32 } }, /the text of the key is not what .* Undo the edit/],
    ['value,valueEncoding\n7,int32', /the value was decoded as int32/],
    ['value,key,keyEncoding\n,{},schema', /line 2: the key needs a schema, but the dashboard has no schema registry/],
    ['value,valueEncoding\n***,masked', /masked fields/],
    ...['text', ['ab'], [['a']], [[1, 'b']]].map((headers): [object, RegExp] => [{ value: '', headers }, /headers must be an object/]),
    [',value\nx,y', /column 1 has no name/],
    [`${'n'.repeat(2_001)}\nx`, /the name of column 1/],
    ['value\n"x', /not valid CSV: Quote Not Closed/],
    ['\0a', /The file is binary/],
  ]
  for (const [file, message] of refusals) await assert.rejects(importFile(file, keepsAll), message)
  for (const line of ['null', '7'])
    await assert.rejects(importFile(line, { as: 'jsonl' }), /expected an object/)
  await assert.rejects(importFile('x'.repeat(2 ** 25 + 1), { as: 'lines' }), /A line is longer than 33554432/)
  for (const value of [
    { text: '7', ...int32 },
    { text: '?', ...int32, format: 'unknown' },
    { text: '?', raw: int32.raw, schema: 'S' },
    { base64: int32.raw, schema: 'S' },
  ])
    assert.deepEqual((await importFile({ value })).first!.value, Buffer.of(0, 0, 0, 7))
  assert.equal(`${(await importFile({ value: { text: 'a', own: 1 } })).first!.value}`, '{"text":"a","own":1}')
})

test('an import sends bounded batches, skips uncommitted records, and stops when it is cancelled', async () => {
  assert.deepEqual((await importFile(`value\n${'x\n'.repeat(4_000)}`)).sizes, [2_000, 2_000])
  const part = 'x'.repeat(600_000)
  const line = `${JSON.stringify({ key: part, value: part, headers: [[part, part]] })}\n`
  assert.deepEqual((await importFile(line.repeat(3), { as: 'jsonl' })).sizes, [2, 1])
  const { written, skipped } = await importFile('transaction,value\naborted,a\nopen,b\nopen,c\ncommitted,d')
  assert.deepEqual([written, skipped], [1, { aborted: 1, open: 2 }])
  const cancelled = new Transfer('import')
  cancelled.cancel()
  await assert.rejects(importFile('value\nx', {}, cancelled), { name: 'AbortError' })
})

test('an import reports up to ten ignored fields, and the first ambiguous line', async () => {
  const noticesOf = async (file: string | object, options = {}) =>
    (await importFile(file, options)).notices.join()
  assert.match(
    await noticesOf(`Key,value,,a,b,c,d,e,f,g,h,i,j,k\nk${','.repeat(13)}`),
    /^Left out: "a", .*"j", because .* rename the column/,
  )
  assert.match(await noticesOf({ value: '', ['n'.repeat(101)]: 1 }), /"n{100}", .* as plain lines/)
  assert.equal(
    await noticesOf({
      value: { text: '' },
      topic: '',
      ts: 0,
      transaction: '',
      producerId: 0,
      fields: [],
      isMasked: false,
    }),
    '',
  )
  assert.equal(await noticesOf('value,valueEncoding,value,x\na,text,a,b'), '')
  const file = '{"value":1}\n  \n{"offset":1,"value":{"text":""},"x":1}\n{"value":{"text":""}}'
  assert.match(await noticesOf(file, { as: 'jsonl' }), /^Line 3 .*Left out: "x"/)
})

test('a CSV import takes its delimiter from a leading sep= line, or else uses the first delimiter outside quotes', async () => {
  for (const file of [
    '"a,b";value\n1;x',
    'SEP=|\na,b|value\n1|x',
    'value\nx\nsep=x\n',
    '\n\nmy key;value\n1;x',
  ])
    assert.equal(`${(await importFile(file)).first!.value}`, 'x', file)
  for (const text of ['a=1', "a'", '0', '-0.0001', '99999999999', "1'"]) assert.equal(csvCell(text), text)
  assert.deepEqual(['\tx', 'a\tb', "''=1"].map(csvCell), [`"'\tx"`, '"a\tb"', "'''=1"])
})

test('a transfer reports its progress, and ends as done, failed or cancelled', async () => {
  const outcomeOf = async (work: (transfer: Transfer) => void) => {
    const transfer = new Transfer('export')
    const result = await transfer.run(async () => work(transfer))
    const { state, error, share, notices, skipped, targets } = transfer.view
    assert.deepEqual([result?.message ?? null, skipped, targets], [error, {}, []])
    return [state, error, share, ...notices]
  }
  const cancelAt = (transfer: Transfer, total: number | null, notice: string | null) => {
    transfer.follow({ progress: { scanned: 2, total }, filter: { notice } } as never)
    transfer.cancel()
    return transfer.signal
  }
  assert.deepEqual(await outcomeOf(one => one.skip('deleted', 0)), ['done', null, 1])
  assert.deepEqual(await outcomeOf(one => cancelAt(one, 8, 'note').throwIfAborted()), [
    'cancelled',
    null,
    0.25,
    'note',
  ])
  assert.deepEqual(await outcomeOf(one => cancelAt(one, null, null) && assert.fail('down')), [
    'failed',
    'down',
    null,
  ])
  assert.equal((await outcomeOf(() => AbortSignal.abort().throwIfAborted()))[0], 'failed')
})

test('users see and cancel only their own transfers, and the numbers of running and finished transfers are limited', async () => {
  const list = new TransferList()
  const ann = { user: 'ann', topic: 'orders' }
  const oldest = list.start('replay', ann)
  for (let i = 0; i < 105; i++) await list.start('export', ann).run(async () => {})
  const running = Array.from({ length: 7 }, () => list.start('export', ann))
  assert.throws(() => list.start('export', ann), { status: 503, message: /^8 exports/ })
  for (const other of [
    { ...ann, user: 'bob' },
    { ...ann, topic: 'other' },
  ])
    assert.throws(() => list.remove(oldest.view.id, other), { status: 404, message: /has no transfer/ })
  for (const { view } of list.of(ann).slice(0, 2)) list.remove(view.id, ann)
  assert.deepEqual(
    [list.of(ann).length, oldest.signal.aborted, running[0]!.signal.aborted],
    [107, true, false],
  )
  list.cancelAll()
  assert.ok(running.every(({ signal }) => signal.aborted))
})

test('a CSV export names the encodings of keys and values, and damaged records fail the download', async () => {
  const views = [
    {
      key: { text: '7', format: 'int32' },
      value: { text: '{}', schema: 'S' },
      headers: [['h', { text: 'x' }]],
    },
    { key: null, value: { text: '***' }, headers: [], isMasked: true, ts: 2 ** 60 },
  ]
  const records = views.map(view => ({
    view: () => ({ topic: 't', partition: 0, offset: 1, ts: 0, ...view }),
  }))
  const scan = {
    progress: { scanned: 1, total: 2 },
    filter: { notice: null },
    read: () => [{ records }, { damage: 'bad CRC' }],
  }
  const transfer = new Transfer('export')
  const { stream } = streamOf(
    exported(scan as never, { as: 'csv', columns: '' }, transfer),
    transfer,
    assert.fail,
  )
  let text = ''
  await assert.rejects(async () => {
    for await (const chunk of stream) text += chunk
  }, /bad CRC/)
  assert.deepEqual(text.split('\r\n'), [
    '\ufefftopic,partition,offset,timestamp,transaction,key,value,headers,keyEncoding,valueEncoding',
    't,0,1,1970-01-01T00:00:00.000Z,,7,{},"[[""h"",""x""]]",int32,schema',
    't,0,1,,,,***,,masked,masked',
    '',
  ])
  assert.deepEqual([transfer.view.written, transfer.view.share], [2, 0.5])
})

/**
 * Copies one of Spring's dead letters, which failed in `orders`. Each original has its position as its value.
 */
async function copyLetter(
  origin: Record<string, string | Buffer>,
  content: object | null = {},
  options: Partial<CopierOptions> = {},
) {
  const headers = Object.entries({ topic: 'orders', ...origin }).map(([name, value]) => [
    `kafka_dlt-original-${name}`,
    Buffer.from(value),
  ])
  const recordOf = (metadata: object, stored: object | null) =>
    ({ metadata, visible: { stored: stored && { key: null, value: null, ...stored } } }) as never
  const copier = new Copier({ topic: async () => topic } as never, {
    ...{
      withoutErrors: false,
      withUncommitted: false,
      isOpen: name => name !== 'secret',
      onSkip: assert.fail,
    },
    read: (_, positions) =>
      Readable.from(
        positions.map(at =>
          recordOf(at, { value: Buffer.from(`${at.partition}:${at.offset}`), headers: [] }),
        ),
      ),
    ...options,
  })
  const letter = recordOf({ topic: 'dlq', partition: 0, offset: 5 }, content && { headers, ...content })
  const [copy] = (await copier.batchesOf([letter]).next()).value.copies
  return `${copy.topic}-${copy.partition} ${copy.value}`
}

test('copying a dead letter fetches the original record only if the dead letter has no key or value and its headers give the partition and offset', async () => {
  const at = { partition: '1', offset: '70' }
  assert.equal(await copyLetter(at), 'orders-1 1:70')
  assert.equal(
    await copyLetter({ partition: Buffer.of(0, 0, 0, 1), offset: Buffer.of(0, 0, 0, 0, 0, 0, 1, 49) }),
    'orders-1 1:305',
  )
  assert.equal(await copyLetter({ ...at, partition: '2' }), 'orders-undefined 2:70')
  assert.equal(await copyLetter(at, { key: Buffer.of(1) }), 'orders-1 null')
  assert.equal(await copyLetter(at, { value: Buffer.from('own') }), 'orders-1 own')
  for (const offset of ['7abc', Buffer.of(0, 1)])
    assert.equal(await copyLetter({ ...at, offset }), 'orders-1 null')
  assert.equal(await copyLetter({ offset: '1' }), 'orders-undefined null')
  assert.equal(await copyLetter(at, {}, { to: 'copy', read: assert.fail as never }), 'copy-undefined null')
  assert.equal(await copyLetter(at, {}, { to: 'copy', withoutErrors: true }), 'copy-undefined 1:70')
})

test('dead-letter headers cannot bypass a user’s topic restrictions, and masked records are not copied', async () => {
  const closed = { status: 403, message: 'The topic secret is not open to you' }
  await assert.rejects(copyLetter({ topic: 'secret' }), closed)
  await assert.rejects(
    copyLetter({ topic: 'secret', partition: '0', offset: '0' }, {}, { to: 'copy', withoutErrors: true }),
    closed,
  )
  await assert.rejects(copyLetter({}, null), /The record at offset 5 of dlq-0 has fields that are hidden/)
})
