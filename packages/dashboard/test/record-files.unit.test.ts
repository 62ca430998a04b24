import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fc } from '../../test-support/src/fast-check.ts'
import { type ImportQuery, importQuery } from '../src/api/records.ts'
import { csvCell } from '../src/server/records/csv.ts'
import { Formats } from '../src/server/records/formats.ts'
import { fromBase64, Import } from '../src/server/records/import.ts'
import { recordsIn } from '../src/server/records/import-files.ts'
import { Transfer } from '../src/server/records/transfer.ts'
import { instantOf, wallTime } from '../src/web/records/time-zones.ts'

/** Splits a small file into chunks of three bytes, and a large one into a hundred chunks. */
async function* chunksOf(file: string | Buffer) {
  const bytes = Buffer.from(file)
  const size = Math.max(3, Math.floor(bytes.length / 100))
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size)
}

async function parse(file: string | Buffer, as: ImportQuery['as']) {
  const records = []
  for await (const { key, value, headers } of recordsIn(chunksOf(file), as))
    records.push({ key, value, headers })
  return records
}

test('a spreadsheet neither runs nor changes a cell', () => {
  for (const text of [
    '=1+1',
    '+49 30 1',
    '-x',
    '@SUM(A1)',
    ' =1',
    '007',
    '12345678901234567',
    '1-2',
    '1e5',
    '1.50',
    ...['SEPT2', 'Mar-1', '1 dec', '5 PM', '(12)', '$5', '5 €', '#N/A'],
  ])
    assert.equal(csvCell(text), `'${text}`)
  for (const text of ['ada', '290', '-5', '12.5', '', 'May', 'order-17', 'marker 1'])
    assert.equal(csvCell(text), text)
  assert.equal(csvCell('a "b",\nc'), '"a ""b"",\nc"')
})

test('any text round-trips through CSV', async () => {
  const unit = fc.constantFrom(...'\'"=-,;\r\n\t 01aä€')
  await fc.assert(
    fc.property(fc.string({ unit, maxLength: 6 }), async text => {
      const [record] = await parse(`offset,value\r\n0,${csvCell(text)}\r\n`, 'csv')
      assert.deepEqual(record!.value, { text })
    }),
    { numRuns: 200 },
  )
})

test('files are read as editors and spreadsheets save them', async () => {
  const expected = [{ key: { text: 'k' }, value: { text: 'ä' }, headers: [] }]
  const line = '\ufeff{"key": "k", "value": "ä"} \r\n\r\n'
  assert.deepEqual(await parse(line, 'jsonl'), expected)
  assert.deepEqual(await parse(Buffer.from(line, 'utf16le'), 'jsonl'), expected)
  assert.deepEqual(await parse('\ufeffKey;Value\r\nk;ä\r\n', 'csv'), expected)
  assert.deepEqual(
    (await parse('\ufeffa\r\nb', 'lines')).map(({ value }) => value),
    [{ text: 'a' }, { text: 'b' }],
  )
  await assert.rejects(parse(Buffer.from('value\nä\n', 'latin1'), 'csv'), /not valid UTF-8/)
})

test('blank rows, line ends and the byte order of UTF-16 do not change the records', async () => {
  const table = await parse('key,value\na,1\nb,2\n', 'csv')
  for (const file of [
    '\r\n\r\nkey;value\r\na;1\r\nb;2',
    ',\nkey,value\na,1\n,\n  \nb,2\n,\n',
    'sep=;\r\nkey;value\r\na;1\r\nb;2\r\n',
    'key,value\na,1\r\nb,2\r',
    Buffer.from('\ufeffkey\tvalue\r\na\t1\r\nb\t2', 'utf16le').swap16(),
  ])
    assert.deepEqual(await parse(file, 'csv'), table, JSON.stringify(`${file}`))
  assert.deepEqual(await parse('sku,,\nx,,\n', 'csv'), await parse('sku\nx\n', 'csv'))
  assert.deepEqual(await parse('a\rb\r', 'lines'), await parse('a\nb', 'lines'))
  await assert.rejects(parse('{"value": 1}  \r\n\r\n{', 'jsonl'), /line 3: /)
})

test('a file that would lose data is refused with the cause', async () => {
  await assert.rejects(parse(Buffer.from('a\nb', 'utf16le'), 'lines'), /UTF-16 without a byte order mark/)
  await assert.rejects(parse('sku,sku\nx,y\n', 'csv'), /line 1: two columns are named "sku"/)
  await assert.rejects(parse('Orders,,\nsku,count,\nx,2,\n', 'csv'), /line 2: column 2 has no name/)
})

test('values may be plain JSON, and rows without a column value become JSON', async () => {
  assert.deepEqual(await parse('{"value": {"id": 12345678901234567890}, "headers": {"a": null}}', 'jsonl'), [
    { key: null, value: { text: '{"id":12345678901234567890}' }, headers: [['a', null]] },
  ])
  assert.deepEqual((await parse('sku,count\nx,2\n', 'csv'))[0]!.value, { text: '{"sku":"x","count":"2"}' })
})

test('an invalid file is rejected with the number of the bad line', async () => {
  await assert.rejects(parse('{"value": 1}\n{"value"', 'jsonl'), /line 2: not valid JSON/)
  await assert.rejects(parse('{"id": 1}', 'jsonl'), /line 1: expected an object with "value"/)
  await assert.rejects(parse('{"value": "***", "isMasked": true}', 'jsonl'), /line 1: .*masked/)
  await assert.rejects(
    parse('key,value\na,b\nc\n', 'csv'),
    /line 3: expected 2 cells, as in the header row, but found 1/,
  )
})

test('a CSV row may have 16,384 columns, and no more', async () => {
  const row = (length: number, quote = '') => Array.from({ length }, (_, n) => `${quote}c${n}${quote}`).join()
  assert.equal((await parse(`${row(16_384)}\n${row(16_384, '"')}`, 'csv')).length, 1)
  await assert.rejects(parse(row(16_385), 'csv'), /line 1: the row has more than 16384 columns\. Remove/)
  for (const wide of [row(17_000), row(17_000, '"'), ','.repeat(17_000)])
    await assert.rejects(parse(`a,b\n${wide}`, 'csv'), /line 2: the row has more than 16384 columns/)
})

test('a long column name is refused, and an error quotes no long cell', async () => {
  const name = 'n'.repeat(2_001)
  await assert.rejects(parse(`a,${name}\n1,2`, 'csv'), /line 1: the name of column 2 is longer than 2000/)
  await assert.rejects(parse(`a\n${name}"`, 'csv'), ({ message }: Error) => message.length < 400)
})

test('a record may have 10,000 headers, which count towards the size of a batch even if they are empty', async () => {
  const line = (length: number) =>
    `${JSON.stringify({ value: '', headers: Array(length).fill(['', null]) })}\n`
  await assert.rejects(parse(line(10_001), 'jsonl'), /line 1: the record has more than 10000 headers/)
  const topic = { name: 'orders', partitions: [] } as never
  const file = recordsIn(chunksOf(line(10_000).repeat(15)), 'jsonl')
  const sizes: number[] = []
  const converter = new Import(topic, importQuery.parse({}), null, new Formats())
  await converter.run(file, new Transfer('import'), async ({ length }) => void sizes.push(length))
  assert.deepEqual(sizes, [14, 1])
})

test('base64 may contain whitespace, and is checked in linear time', () => {
  assert.deepEqual(fromBase64(' AQ\nI= \n'), Buffer.of(1, 2))
  // In quadratic time, this takes hours.
  assert.throws(() => fromBase64(`${' '.repeat(4_000_000)}!`), /not valid base64/)
})

test('the built-in formats read what the serializers of Apache Kafka and MessagePack write', () => {
  const decode = (name: string, hex: string) => new Formats().named(name).decode!(Buffer.from(hex, 'hex'))
  assert.equal(decode('int32', 'fffffffe'), '-2')
  assert.equal(decode('int64', '7fffffffffffffff'), '9223372036854775807')
  assert.equal(decode('float', '3dcccccd'), '0.1')
  assert.equal(decode('double', '3ff8000000000000'), '1.5')
  assert.equal(
    decode('msgpack', '82a161cfffffffffffffffffa162c4020102'),
    '{"a":18446744073709551615,"b":"AQI="}',
  )
  assert.throws(() => decode('int64', '01'), /1 bytes instead of 8/)
  assert.throws(() => decode('msgpack', 'ddffffffff'), /length/)
})

test('times are shown and typed in a time zone, also when its clocks change', () => {
  const utc = (typed: string, zone: string) => new Date(instantOf(typed, zone)!).toISOString().slice(0, 16)
  assert.equal(wallTime(Date.UTC(2026, 0, 1), 'Asia/Kolkata'), '2026-01-01 05:30:00')
  assert.equal(utc('2026-07-01T12:00', 'America/New_York'), '2026-07-01T16:00')
  assert.equal(utc('2026-03-29T02:30', 'Europe/Berlin'), '2026-03-29T01:30')
  assert.equal(utc('2026-03-29T04:00', 'Europe/Berlin'), '2026-03-29T02:00')
  assert.equal(utc('2026-10-25T02:30', 'Europe/Berlin'), '2026-10-25T00:30')
  assert.deepEqual([instantOf('', 'UTC'), instantOf('0002-01-01T00:00', 'UTC')], [null, null])
})

test('an import unwraps objects with a text or base64 field only if the line comes from an export', async () => {
  for (const part of [{ text: 'hello' }, { base64: 'aGk=' }, { text: '*a*', format: 'markdown' }]) {
    const line = { key: part, value: part, headers: [['h', part]] }
    const json = { text: JSON.stringify(part) }
    assert.deepEqual(await parse(JSON.stringify(line), 'jsonl'), [
      { key: json, value: json, headers: [['h', json]] },
    ])
    assert.deepEqual(await parse(JSON.stringify({ offset: 0, size: 5, ...line }), 'jsonl'), [line])
  }
  const transfer = new Transfer('import')
  const converter = new Import({ name: 'a' } as never, importQuery.parse({}), null, new Formats())
  await converter.run(recordsIn(chunksOf('{"value":{"text":"hello"}}'), 'jsonl'), transfer, async () => {})
  assert.match(transfer.view.notices.join(), /^Line 1 .* imported as JSON/)
})
