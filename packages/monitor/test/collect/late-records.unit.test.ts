import assert from 'node:assert/strict'
import { test } from 'node:test'
import { lateRecordsIn } from '../../src/collect/kafka/late-records.ts'

const nowMs = 1_800_000_000_000

function offsetWith(topic: string, partition: number, records: number, by: number, at: number) {
  const notes = {
    'dropped:late': 99,
    'late:hourly:records': records,
    'late:hourly:by': by,
    'late:hourly:at': at,
  }
  return { topic, partition, offset: 7, metadata: JSON.stringify(notes) }
}

test("a step's late records are added up over its tasks, each of which counts once", () => {
  const committed = [
    offsetWith('hits', 0, 5, 9_000, nowMs - 10),
    offsetWith('prices', 0, 5, 9_000, nowMs - 10),
    offsetWith('hits', 1, 2, 4_000, nowMs),
    offsetWith('hits', 2, 1_000, 99_000, nowMs - 2 * 3_600_000),
  ]
  assert.deepEqual(lateRecordsIn(committed, nowMs), [
    { step: 'hourly', records: 7, maxLateMs: 9_000, ts: nowMs },
  ])
})

test('the metadata of other consumers shows no late records', () => {
  const committed = ['', '{', '{"late:x":"y"}'].map(metadata => ({
    topic: 'a',
    partition: 0,
    offset: 1,
    metadata,
  }))
  assert.deepEqual(lateRecordsIn(committed, nowMs), [])
})
