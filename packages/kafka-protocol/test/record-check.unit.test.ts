import assert from 'node:assert/strict'
import { test } from 'node:test'
import { damagedBatches, validBatches } from '../../test-support/src/damaged-batches.ts'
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
