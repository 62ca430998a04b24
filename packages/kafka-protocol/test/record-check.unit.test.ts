import assert from 'node:assert/strict'
import { test } from 'node:test'
import { damagedBatches, validBatches } from '../../test-support/src/damaged-batches.ts'
import { fc } from '../../test-support/src/fast-check.ts'
import { BatchCursor, batchHeaderBytes, buildBatch, checkRecords, decodeRecords } from '../src/index.ts'

function check(batch: Buffer): number {
  const cursor = new BatchCursor(batch)
  cursor.next()
  return checkRecords(batch.subarray(batchHeaderBytes), cursor.recordCount)
}

test('valid records pass the check, with their largest timestamp', () => {
  const [newest, oldest] = [1_700_000_123_456, -1]
  const record = { key: null, value: Buffer.alloc(200), headers: [{ key: 'a', value: null }] }
  const times = [1_700_000_000_000, newest, oldest, 1_700_000_000_001]
  const batch = buildBatch({ records: times.map(timestampMs => ({ ...record, timestampMs })) })
  assert.equal(check(batch), newest - times[0]!)
  const seen: [number, boolean][] = []
  const look = (delta: number, hasKey: boolean) => seen.push([times[0]! + delta, hasKey])
  checkRecords(batch.subarray(batchHeaderBytes), 4, look)
  assert.deepEqual(
    seen,
    times.map(time => [time, false]),
  )
  for (const [what, sound] of Object.entries(validBatches))
    if (new BatchCursor(sound).compression === 0) check(sound)
    else assert.ok([...decodeRecords(sound)].length > 0, what)
})

test('records that no consumer could read are found without decoding them', () => {
  const uncompressed = Object.entries(damagedBatches).filter(([what]) => what.endsWith('(none)'))
  assert.ok(uncompressed.length > 10)
  for (const [what, batch] of uncompressed) assert.throws(() => check(batch), /record/, what)
})

test('malformed varints in a record are rejected, and never cause an infinite loop', () => {
  const record = { key: Buffer.from('key'), value: Buffer.alloc(90), timestampMs: 1 }
  const sound = buildBatch({ records: [record, record] }).subarray(batchHeaderBytes)
  const numbers = [0, 1, 2, 3, 4, 8, 10]
  for (const at of numbers)
    for (const length of [1, 6, 20]) {
      const endless = Buffer.concat([sound.subarray(0, at), Buffer.alloc(length, 0xff), sound.subarray(at)])
      assert.throws(() => checkRecords(endless, 2), { name: 'MalformedBytesError' }, `${length} at ${at}`)
    }
  for (let length = 0; length < sound.length; length++)
    assert.throws(() => checkRecords(sound.subarray(0, length), 2), { name: 'MalformedBytesError' })
})

test('the fast path for small records gives the same result as the general check', async () => {
  const content = fc.option(fc.constantFrom(0, 1, 3, 63, 64, 200, 8_192).map(size => Buffer.alloc(size)))
  const record = fc.record({
    key: content,
    value: content,
    timestampMs: fc.constantFrom(0, 1, 63, 64, 8_191, 8_192, 8_193),
    headers: fc.array(fc.record({ key: fc.constantFrom('', 'a'), value: content }), { maxLength: 2 }),
  })
  const outcomeOf = (...args: Parameters<typeof checkRecords>) => {
    try {
      return checkRecords(...args)
    } catch (error) {
      return String(error)
    }
  }
  // A callback turns the fast path off.
  const compare = (bytes: Buffer, count: number) =>
    assert.equal(
      outcomeOf(bytes, count),
      outcomeOf(bytes, count, () => {}),
    )
  const property = fc.property(fc.array(record, { minLength: 1, maxLength: 3 }), records => {
    const bytes = buildBatch({ records }).subarray(batchHeaderBytes)
    for (const count of [records.length - 1, records.length, records.length + 1]) compare(bytes, count)
    for (const [at, original] of bytes.entries()) {
      // The contents are zeros, so this skips most of them.
      if (at > 2 && bytes.readUInt32BE(at - 3) === 0) continue
      compare(bytes.subarray(0, at), records.length)
      for (const byte of [0, 1, 0x80, 0xff, original + 1, original + 2, original - 2]) {
        bytes[at] = byte
        compare(bytes, records.length)
      }
      bytes[at] = original
    }
  })
  await fc.assert(property, { numRuns: 60 })
})

test('offsets of three bytes are checked too', () => {
  const records = Array.from({ length: 8_200 }, () => ({ key: null, value: null, timestampMs: 0 }))
  assert.equal(check(buildBatch({ records })), 0)
  const offset = records.length + 2 ** 13
  const withGap = buildBatch({ records: [...records, { ...records[0]!, offset }] })
  assert.throws(() => check(withGap), { message: `record 8200 has the offset ${offset} in the batch` })
})
