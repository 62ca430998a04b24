import assert from 'node:assert/strict'
import { test } from 'node:test'
import { statusOf } from '../src/api/group-status.ts'
import type { GroupDetails } from '../src/api/groups.ts'
import { reasonsOf } from '../src/web/group-reasons.ts'
import { attemptsOf } from '../src/web/job-attempts.ts'

const nowMs = 1e12

/** A group that reads `orders`: for each partition, who reads it and how many records wait. */
function group(...partitions: [reader: string | null, lag: number][]): GroupDetails {
  const readers = [...new Set(partitions.flatMap(([reader]) => reader ?? []))]
  return {
    id: 'shop',
    state: 'Stable',
    members: readers.map(clientId => ({
      id: clientId,
      clientId,
      host: 'h',
      partitions: partitions.flatMap(([reader], at) => (reader === clientId ? `orders-${at}` : [])),
    })),
    partitions: partitions.map(([reader, lag], partition) => ({
      topic: 'orders',
      partition,
      committed: 10,
      position: 10,
      lag,
      unknown: 0,
      end: 10 + lag,
      reader,
      oldestMs: lag > 0 ? nowMs - 60_000 * lag : null,
    })),
    look: null,
    isQueue: false,
    givenUp: null,
  }
}

test('no explanation of lag is given for a group that has consumed all records', () => {
  assert.deepEqual(reasonsOf(group(['a', 0]), nowMs), ['The group has no lag.'])
})

test('a group without members says so, and how long records have waited', () => {
  assert.deepEqual(reasonsOf(group([null, 2]), nowMs), [
    'The group has no members.',
    'The oldest unconsumed record has waited for 2 min.',
  ])
})

test('a group is shown as falling behind or catching up as its lag changes, even if the monitor still reports keeping-up', () => {
  const shown = (direction: 'growing' | 'shrinking', writtenPerSecond: number, readPerSecond: number) => {
    const trend = { direction, writtenPerSecond, readPerSecond }
    const look = { verdict: 'keeping-up', lag: 90, members: 1, attempts: null, trend } as const
    return [statusOf(look), reasonsOf({ ...group(['a', 90]), look }, nowMs)[0]]
  }
  assert.deepEqual(shown('growing', 120, 80), [
    'falling-behind',
    'The lag is growing: 120/s produced, 80/s consumed.',
  ])
  assert.deepEqual(shown('shrinking', 10, 11), [
    'catching-up',
    'It catches up within 2 min: 10/s produced, 11/s consumed.',
  ])
})

test('the slowest member and the fullest partition are named if they stand out', () => {
  const reasons = reasonsOf(group(['a', 9], ['b', 90], ['b', 1], [null, 0]), nowMs)
  assert.equal(reasons[0], 'b is the slowest: 91% of the lag.')
  assert.match(reasons[1]!, /^orders-1 has 90% of the lag/)
  assert.equal(reasonsOf(group(['a', 10], ['b', 10]), nowMs).length, 1)
})

test('a share group has no slowest member, because any member may receive its records', () => {
  const [only, ...more] = reasonsOf({ ...group(['a', 0], ['b', 90]), isQueue: true }, nowMs)
  assert.deepEqual([only?.slice(0, 22), more], ['The oldest unconsumed ', []])
})

test('a released record waits for its next delivery attempt, and an undelivered record waits for its first attempt', () => {
  const counted = [
    { attempt: 1, held: 3, released: 2 },
    { attempt: 4, held: 0, released: 1 },
  ]
  assert.deepEqual(attemptsOf(counted, 10), [
    { attempt: 1, held: 3, waiting: 4 },
    { attempt: 2, held: 0, waiting: 2 },
    { attempt: 5, held: 0, waiting: 1 },
  ])
})

test('a partition that no member reads is named', () => {
  assert.equal(reasonsOf(group(['a', 0], [null, 4]), nowMs)[0], 'No member is assigned orders-1.')
})

test('a committed offset beyond the end of the log is reported instead of being shown as no lag', () => {
  assert.match(
    reasonsOf(group(['a', 0], ['a', -5]), nowMs).join(),
    /^The committed offset is beyond the end of orders-1,/,
  )
})
