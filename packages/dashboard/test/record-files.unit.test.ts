import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fc } from '../../test-support/src/fast-check.ts'
import type { ImportQuery } from '../src/api/records.ts'
import { csvCell } from '../src/server/records/csv.ts'
import { Formats } from '../src/server/records/formats.ts'
import { recordsIn } from '../src/server/records/import-files.ts'
import { instantOf, wallTime } from '../src/web/records/time-zones.ts'

/** Parses a file that arrives in pieces of three bytes. */
async function parse(file: string | Buffer, as: ImportQuery['as']) {
  const bytes = Buffer.from(file)
  async function* pieces() {
    for (let at = 0; at < bytes.length; at += 3) yield bytes.subarray(at, at + 3)
  }
  const records = []
  for await (const { key, value, headers } of recordsIn(pieces(), as)) records.push({ key, value, headers })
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

test('any text survives the way through CSV', async () => {
  const unit = fc.constantFrom(...'\'"=-,;\r\n\t 01aä€')
  await fc.assert(
    fc.asyncProperty(fc.string({ unit, maxLength: 6 }), async text => {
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

test('a bad file is refused with its line', async () => {
  await assert.rejects(parse('{"value": 1}\n{"value"', 'jsonl'), /line 2: not valid JSON/)
  await assert.rejects(parse('{"id": 1}', 'jsonl'), /line 1: expected an object with "value"/)
  await assert.rejects(parse('{"value": "***", "isMasked": true}', 'jsonl'), /line 1: .*masked/)
  await assert.rejects(
    parse('key,value\na,b\nc\n', 'csv'),
    /line 3: expected 2 cells, as in the header row, but found 1/,
  )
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
