import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorCode } from '@vivarium/kafka-protocol'
import {
  acknowledgeType,
  type Change,
  Deliveries,
  type ReadBatch,
} from '../../src/groups/share/delivery/deliveries.ts'
import type { AcquireLimits } from '../../src/groups/share/delivery/portion.ts'
import { recordState, type StateBatch } from '../../src/groups/share/state/share-progress.ts'

// The rules by which members of a share group get the records of one partition (KIP-932).

const { available, accepted, archived } = recordState
const { accept, release, reject, renew } = acknowledgeType
const limits: AcquireLimits = { maxRecords: 500, isStrict: false, batchSize: 500, lockEndsMs: 100 }

function deliveries(
  start = 0,
  stored: readonly StateBatch[] = [],
  maxDeliveries = 5,
  maxLocks = 100,
  keepsDeadLetters = false,
) {
  return new Deliveries(start, stored, () => ({ maxDeliveries, maxLocks, keepsDeadLetters }))
}

/** Batches of the log, each given as its first and last offset. */
function log(...ranges: (readonly [number, number])[]): ReadBatch[] {
  return ranges.map(([first, last]) => ({ first, last, isWanted: true }))
}

/** Takes records and returns them as `first–last×deliveries`. */
function take(from: Deliveries, member: string, batches: ReadBatch[], wanted: Partial<AcquireLimits> = {}) {
  return from
    .acquire(member, from.nextOffset ?? 0, batches, { ...limits, ...wanted })
    .map(({ firstOffset, lastOffset, deliveryCount }) => `${firstOffset}–${lastOffset}×${deliveryCount}`)
}

function acknowledge(to: Deliveries, member: string, first: number, last: number, type: number): void {
  const change = to.acknowledge(member, [{ first, last, type }], 200)
  assert.equal(typeof change, 'object', `error ${change}`)
  to.settle(change as Change, true, 0)
}

const state = ({ start, end, nextOffset }: Deliveries) => ({ start, end, nextOffset })

test('members get whole batches, or exactly as many records as they ask for', () => {
  const all = deliveries()
  assert.deepEqual(take(all, 'a', log([0, 9], [10, 19]), { maxRecords: 3 }), ['0–9×1'])
  assert.deepEqual(take(all, 'b', log([10, 19]), { maxRecords: 3, isStrict: true }), ['10–12×1'])
  assert.deepEqual(take(all, 'a', log([10, 19]), { maxRecords: 3, isStrict: true }), ['13–15×1'])
  assert.deepEqual(state(all), { start: 0, end: 20, nextOffset: 16 })
})

test('the start offset advances past finished records, without gaps', () => {
  const all = deliveries()
  take(all, 'a', log([0, 9]))
  acknowledge(all, 'a', 5, 9, accept)
  assert.deepEqual(state(all), { start: 0, end: 10, nextOffset: 10 })
  assert.equal(all.completeCount, 5)
  acknowledge(all, 'a', 0, 4, reject)
  assert.deepEqual(state(all), { start: 10, end: 10, nextOffset: 10 })
})

test('released records are redelivered, and archived after their last delivery attempt', () => {
  const all = deliveries(0, [], 2)
  take(all, 'a', log([0, 1]))
  acknowledge(all, 'a', 0, 1, release)
  assert.deepEqual(take(all, 'b', log([0, 1])), ['0–1×2'])
  acknowledge(all, 'b', 0, 0, release)
  assert.deepEqual(state(all), { start: 1, end: 2, nextOffset: 2 })
})

test('a member can acknowledge only records that it has acquired, and a request applies entirely or not at all', () => {
  const all = deliveries()
  take(all, 'a', log([0, 4]))
  take(all, 'b', log([5, 9]))
  const both = [
    { first: 0, last: 4, type: accept },
    { first: 5, last: 9, type: accept },
  ]
  assert.equal(all.acknowledge('a', both, 0), errorCode.INVALID_RECORD_STATE)
  assert.equal(all.acknowledge('a', [{ first: 4, last: 10, type: accept }], 0), errorCode.INVALID_REQUEST)
  const twice = [both[0]!, { first: 4, last: 4, type: release }]
  assert.equal(all.acknowledge('a', twice, 0), errorCode.INVALID_RECORD_STATE)
  acknowledge(all, 'a', 0, 4, accept)
  assert.equal(all.start, 5)
})

test('an acknowledgement counts once it is stored; otherwise the records stay with their holder', () => {
  const all = deliveries()
  take(all, 'a', log([0, 4]))
  const accepting = [{ first: 0, last: 4, type: accept }]
  const change = all.acknowledge('a', accepting, 0) as Change
  assert.deepEqual(change.batches, [
    { firstOffset: 0, lastOffset: 4, deliveryState: accepted, deliveryCount: 1 },
  ])
  assert.equal(all.acknowledge('a', accepting, 0), errorCode.INVALID_RECORD_STATE)
  assert.deepEqual([all.start, all.expire(1_000)], [0, []])
  all.settle(change, false, 0)
  acknowledge(all, 'a', 0, 4, accept)
  assert.equal(all.start, 5)
})

test('acquisition locks expire unless they are renewed', () => {
  const all = deliveries()
  take(all, 'a', log([0, 4]))
  acknowledge(all, 'a', 0, 1, renew)
  assert.equal(all.nextTimeoutMs, 100)
  assert.deepEqual(all.expire(99), [])
  assert.deepEqual(all.expire(100), [
    { firstOffset: 2, lastOffset: 4, deliveryState: available, deliveryCount: 1 },
  ])
  assert.deepEqual([all.nextTimeoutMs, all.nextOffset], [200, 2])
})

test('records that fail often are delivered in smaller batches, and alone on the last attempt', () => {
  const all = deliveries()
  const portions: string[][] = []
  for (let attempt = 0; attempt < 6; attempt++) {
    portions.push(take(all, 'a', log([0, 7])))
    all.settle(all.release('a'), true, 0)
  }
  assert.deepEqual(portions, [['0–7×1'], ['0–7×2'], ['0–7×3'], ['0–3×4'], ['0–0×5'], ['1–1×5']])
})

test('in-flight records are limited, but released ones can always be acquired', () => {
  const all = deliveries(0, [], 5, 10)
  assert.deepEqual(take(all, 'a', log([0, 9], [10, 19])), ['0–9×1'])
  assert.equal(all.nextOffset, null)
  acknowledge(all, 'a', 3, 3, release)
  assert.deepEqual(take(all, 'b', log([0, 9], [10, 19])), ['3–3×2'])
  acknowledge(all, 'a', 0, 2, accept)
  assert.equal(all.nextOffset, 10)
})

test('markers, aborted records and gaps of compaction are skipped', () => {
  const all = deliveries()
  const batches = [...log([2, 3], [6, 7]), { first: 8, last: 8, isWanted: false }]
  assert.deepEqual(take(all, 'a', batches), ['2–3×1', '6–7×1'])
  assert.deepEqual(state(all), { start: 2, end: 9, nextOffset: 9 })
  acknowledge(all, 'a', 2, 3, accept)
  acknowledge(all, 'a', 6, 7, accept)
  assert.deepEqual(state(all), { start: 9, end: 9, nextOffset: 9 })
})

test('records released while others were being read are not skipped', () => {
  const all = deliveries()
  take(all, 'a', log([0, 4]))
  const readFrom = all.nextOffset!
  acknowledge(all, 'a', 0, 4, release)
  assert.equal(all.acquire('b', readFrom, log([5, 9]), limits).length, 1)
  assert.equal(all.nextOffset, 0)
})

test('a new leader continues with the stored state; records between the batches may have been delivered', () => {
  const batch = (firstOffset: number, lastOffset: number, deliveryState: number, deliveryCount: number) => ({
    firstOffset,
    lastOffset,
    deliveryState,
    deliveryCount,
  })
  const all = deliveries(10, [
    batch(10, 11, archived, 5),
    batch(15, 16, accepted, 1),
    batch(17, 17, available, 2),
  ])
  assert.deepEqual(state(all), { start: 12, end: 18, nextOffset: 12 })
  assert.deepEqual(take(all, 'a', log([10, 19])), ['12–14×1', '17–17×3', '18–19×1'])
})

test('records that retention has deleted are dropped, whoever has acquired them', () => {
  const all = deliveries()
  take(all, 'a', log([0, 9]))
  all.moveStart(5)
  acknowledge(all, 'a', 0, 9, accept)
  assert.deepEqual(state(all), { start: 10, end: 10, nextOffset: 10 })
  all.moveStart(50)
  assert.deepEqual(state(all), { start: 50, end: 50, nextOffset: 50 })
})

test('records are archived only when the dead-letter topic has them', () => {
  const all = deliveries(0, [], 2, 100, true)
  take(all, 'a', log([0, 2]))
  acknowledge(all, 'a', 0, 0, reject)
  acknowledge(all, 'a', 1, 1, release)
  acknowledge(all, 'a', 2, 2, accept)
  assert.deepEqual(take(all, 'a', log([0, 2])), ['1–1×2'])
  all.expire(100)
  assert.deepEqual(state(all), { start: 0, end: 3, nextOffset: 3 })
  const { letters, change } = all.sendToDeadLetters()!
  assert.deepEqual(letters, [
    { first: 0, last: 0, deliveryCount: 1, isRejected: true },
    { first: 1, last: 1, deliveryCount: 2, isRejected: false },
  ])
  assert.equal(all.sendToDeadLetters(), null)
  all.settle(change, false, 0)
  assert.deepEqual([all.start, all.sendToDeadLetters()?.letters.length], [0, 2])
})

test('a new leader writes the dead letters that the previous one has not written', () => {
  const batch = { firstOffset: 3, lastOffset: 4, deliveryState: recordState.archiving, deliveryCount: 5 }
  const all = deliveries(3, [batch], 5, 100, true)
  const { letters, change } = all.sendToDeadLetters()!
  assert.deepEqual(letters, [{ first: 3, last: 4, deliveryCount: 5, isRejected: false }])
  all.settle(change, true, 0)
  assert.equal(all.start, 5)
})

test('without a limit, a failing record backs off, lets others pass, and is never archived', () => {
  const all = deliveries(0, [], Infinity)
  const backoffs: number[] = []
  for (let attempt = 1; attempt <= 11; attempt++) {
    assert.deepEqual(take(all, 'a', log([0, 0])), [`0–0×${attempt}`])
    acknowledge(all, 'a', 0, 0, release)
    const endMs = all.nextTimeoutMs ?? 0
    backoffs.push(endMs / 1000)
    all.expire(endMs - 1)
    assert.equal(all.nextOffset, endMs === 0 ? 0 : 1)
    all.expire(endMs)
  }
  assert.deepEqual(backoffs, [0, 0, 0, 0, 1, 2, 4, 8, 16, 30, 30])
})

test('the delivery count saturates, and a record that keeps failing is delivered alone', () => {
  const stored = { firstOffset: 0, lastOffset: 1, deliveryState: available, deliveryCount: 32_767 }
  const all = deliveries(0, [stored], Infinity)
  assert.deepEqual(take(all, 'a', log([0, 1])), ['0–0×32767'])
  assert.deepEqual(all.expire(100), [{ ...stored, lastOffset: 0 }])
  assert.deepEqual(take(all, 'a', log([0, 1])), ['1–1×32767'])
  assert.deepEqual([all.start, all.nextTimeoutMs], [0, 100])
})

test('a kept record holds up no others, and the records behind it cost no memory', () => {
  const all = deliveries(0, [], Infinity, 10)
  take(all, 'a', log([0, 0]))
  for (let offset = 1; offset < 30_000; offset += 3) {
    const batches = [...log([offset, offset + 1]), { first: offset + 2, last: offset + 2, isWanted: false }]
    assert.equal(take(all, 'b', batches).length, 1)
    acknowledge(all, 'b', offset, offset, reject)
    acknowledge(all, 'b', offset + 1, offset + 1, release)
    take(all, 'b', batches)
    acknowledge(all, 'b', offset + 1, offset + 1, accept)
  }
  assert.deepEqual([all.start, all.end, all.unfinishedCount, all.runCount], [0, 30_001, 1, 2])
  assert.equal(all.takeGaps().length, 10_000)
  assert.equal(all.hasUnstoredGaps, false)
})

test('an acknowledgement makes room only once it is stored', () => {
  const all = deliveries(0, [], Infinity, 10)
  take(all, 'a', log([0, 9]))
  const change = all.acknowledge('a', [{ first: 1, last: 9, type: accept }], 200) as Change
  assert.equal(all.nextOffset, null)
  all.settle(change, true, 0)
  assert.deepEqual(take(all, 'a', log([10, 18], [19, 20])), ['10–18×1'])
})

test('transaction markers behind failing records do not count as work', () => {
  const all = deliveries(0, [], Infinity)
  take(all, 'a', [...log([0, 2]), { first: 3, last: 3, isWanted: false }])
  assert.equal(all.workedEnd, 0)
  acknowledge(all, 'a', 1, 1, accept)
  assert.equal(all.workedEnd, 2)
})

test('an operator can skip a record that a member holds, and the member’s other acknowledgements still count', () => {
  const all = deliveries(0, [], Infinity)
  take(all, 'a', log([0, 4]))
  const change = all.skip(2) as Change
  assert.equal(all.skip(2), 'changing')
  assert.deepEqual(all.settle(change, true, 0), [])
  assert.equal(
    all.acknowledge('b', [{ first: 2, last: 2, type: accept }], 200),
    errorCode.INVALID_RECORD_STATE,
  )
  acknowledge(all, 'a', 1, 3, release)
  assert.deepEqual(take(all, 'b', log([0, 4])), ['1–1×2', '3–3×2'])
  assert.deepEqual([all.skip(2), all.skip(5)], ['finished', 'undelivered'])
})

test('nobody gets a record while it is being skipped, and it returns if the skip fails', () => {
  const all = deliveries(0, [], Infinity)
  take(all, 'a', log([0, 0]))
  acknowledge(all, 'a', 0, 0, release)
  const change = all.skip(0) as Change
  assert.equal(all.nextOffset, 1)
  all.settle(change, false, 0)
  assert.deepEqual(take(all, 'a', log([0, 0])), ['0–0×2'])
  all.settle(all.skip(0) as Change, false, 0)
  acknowledge(all, 'a', 0, 0, accept)
  assert.equal(all.start, 1)
})
