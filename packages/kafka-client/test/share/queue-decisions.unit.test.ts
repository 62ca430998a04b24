import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch } from '@vivarium/kafka-protocol'
import { batchesOf, verdict } from '../../src/share/acknowledgements.ts'
import { defaultDeliveryLimit } from '../../src/share/delivery-limit.ts'
import type { LeaderSession } from '../../src/share/leader-session.ts'
import { divide, type Leader } from '../../src/share/leaders.ts'
import { Quarantine } from '../../src/share/quarantine.ts'
import { SharedPartition } from '../../src/share/shared-partition.ts'

const topicId = 'AAAAAAAAAAAAAAAAAAAAAQ'
const lock = { sentMs: 0, lockMs: 10_000, warn: assert.fail }

/** A partition whose leader has given jobs at these offsets. */
function partitionWith(...offsets: number[]) {
  const partition = new SharedPartition({ topic: 'jobs', partition: 0 }, topicId, () => {})
  return { partition, jobs: acquire(partition, offsets) }
}

function acquire(partition: SharedPartition, offsets: readonly number[]) {
  const batches = offsets.map(baseOffset => buildBatch({ baseOffset, records: [recordAt(baseOffset)] }))
  const range = { firstOffset: offsets[0]!, lastOffset: offsets.at(-1)!, deliveryCount: 1 }
  return partition.acquire([range], Buffer.concat(batches), lock)
}

const recordAt = (offset: number) => ({
  offset,
  timestampMs: 0,
  key: null,
  value: Buffer.from('x'),
  headers: [],
})
const told = (partition: SharedPartition) => partition.report(0, true).map(({ first }) => first)

test('neighbours with the same verdict are acknowledged together', () => {
  const { accept, reject } = verdict
  const list = [3, 1, 2, 5, 4].map(offset => ({
    first: offset,
    last: offset,
    verdict: offset === 4 ? reject : accept,
  }))
  assert.deepEqual(batchesOf(list), [
    { firstOffset: 1, lastOffset: 3, acknowledgeTypes: [accept] },
    { firstOffset: 4, lastOffset: 4, acknowledgeTypes: [reject] },
    { firstOffset: 5, lastOffset: 5, acknowledgeTypes: [accept] },
  ])
})

test('offsets without a record are reported as gaps', () => {
  const { partition, jobs } = partitionWith(2, 5)
  assert.deepEqual(
    jobs.map(({ offset }) => offset),
    [2, 5],
  )
  assert.deepEqual(partition.report(0, true), [{ first: 3, last: 4, verdict: verdict.gap }])
})

test('a refused report is divided until the lost job is found, and the others count', () => {
  const { partition, jobs } = partitionWith(0, 1, 2, 3)
  for (const { accept } of jobs) accept()
  const confirmed: number[] = []
  const lost: number[] = []
  while (partition.hasNews) {
    const offsets = told(partition)
    if (offsets.includes(2)) lost.push(...partition.refuse())
    else {
      confirmed.push(...offsets)
      partition.confirm(0)
    }
  }
  assert.deepEqual([confirmed.toSorted(), lost], [[0, 1, 3], [2]])
})

test('a finished job whose lock was lost is not done again', () => {
  const { partition, jobs } = partitionWith(7)
  jobs[0]!.accept()
  assert.deepEqual(told(partition), [7])
  assert.deepEqual(partition.refuse(), [7])
  assert.deepEqual(acquire(partition, [7]), [])
  assert.deepEqual(partition.report(0, true), [{ first: 7, last: 7, verdict: verdict.accept }])
})

test('a job is renewed when half of its time has passed, and lost when all has', () => {
  const { partition, jobs } = partitionWith(0)
  assert.deepEqual(partition.report(4_999, true), [])
  assert.deepEqual(partition.report(5_000, true), [{ first: 0, last: 0, verdict: verdict.renew }])
  partition.confirm(5_000)
  partition.tick(14_999, true)
  assert.equal(jobs[0]!.signal.aborted, false)
  partition.tick(15_000, true)
  assert.equal(jobs[0]!.signal.aborted, true)
})

test('leaders are never asked for more jobs than there are free places', () => {
  const leader = (lastTurn: number, emptyAnswers: number): Leader => ({
    session: {} as LeaderSession,
    isBusy: false,
    isWaiting: false,
    asked: 0,
    emptyAnswers,
    notBeforeMs: 0,
    lastTurn,
  })
  const counts = (free: number, leaders: readonly Leader[]) => {
    const portions = divide(free, leaders, leaders, true)
    return leaders.map(one => portions.get(one)?.count ?? 0)
  }
  assert.deepEqual(counts(10, [leader(1, 0), leader(2, 0)]), [5, 5])
  // One that had no jobs last time is only asked whether it has one now.
  assert.deepEqual(counts(10, [leader(1, 3), leader(2, 0)]), [1, 9])
  // The leader that has waited longest comes first.
  assert.deepEqual(counts(1, [leader(2, 0), leader(1, 0), leader(3, 0)]), [0, 1, 0])
  assert.deepEqual(counts(0, [leader(1, 0)]), [0])
  // A member without jobs may wait long at its only leader.
  const waitOf = (leaders: readonly Leader[], hasJobs: boolean) =>
    divide(10, leaders, leaders, hasJobs).get(leaders[0]!)!.waitMs
  const quiet = leader(1, 9)
  assert.deepEqual(
    [waitOf([quiet], false), waitOf([quiet], true), waitOf([quiet, leader(2, 9)], false)],
    [5_000, 500, 500],
  )
})

const ordinaryFetch = { count: 10, asked: 1, all: 1, isOutage: false }

test('a suspected poison job waits for earlier acknowledgements, and no job is fetched until it has ended', () => {
  const quarantine = new Quarantine()
  const job = partitionWith(0).jobs[0]!
  job.deliveries = defaultDeliveryLimit
  assert.deepEqual(quarantine.admit([job], ordinaryFetch), [])
  assert.equal(quarantine.next(0, { isConfirmed: false, hasWorker: true }), null)
  assert.equal(quarantine.allowance(0), 0)
  assert.equal(quarantine.next(1, { isConfirmed: true, hasWorker: true }), job)
  assert.equal(quarantine.allowance(0), 0)
  job.accept()
  quarantine.next(2, { isConfirmed: true, hasWorker: true })
  assert.equal(quarantine.allowance(0), 1)
})

test('a job that returns after its handler has failed is not suspected of crashing a worker', () => {
  const quarantine = new Quarantine()
  const job = partitionWith(0).jobs[0]!
  job.deliveries = defaultDeliveryLimit - 1
  quarantine.failed(job)
  job.deliveries++
  assert.deepEqual(quarantine.admit([job], ordinaryFetch), [job])
})
