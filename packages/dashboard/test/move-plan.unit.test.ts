import assert from 'node:assert/strict'
import { test } from 'node:test'
import { disksOf } from '@vivarium/broker/internal/planner'
import { planFactor } from '@vivarium/jobs/internal'
import type { MovePlan } from '../src/api/moves.ts'
import {
  type PartitionLoad,
  planBalance,
  planEmptying,
  planOf,
  withDrained,
} from '../src/server/moves/plan.ts'

const planReplication = (...[partitions, targets, factor]: Parameters<typeof planFactor>) =>
  planOf(planFactor(partitions, targets, factor), partitions, targets)

const mb = 1_000_000
const brokers = (...ids: number[]) => ids.map(id => ({ id, rack: null }))
/** Partitions of one topic: `[replicas, megabytes]`. */
const place = (...list: [number[], number][]): PartitionLoad[] =>
  list.map(([replicas, size], partition) => ({
    topic: 't',
    partition,
    replicas,
    bytes: size * mb,
    bytesPerSecond: 0,
  }))
const sizes = ({ brokers: list }: MovePlan) => list.map(({ after }) => after.bytes / mb)

test('an empty new broker gets its share, with as few bytes copied as possible', () => {
  const plan = planBalance(place([[0, 1], 30], [[1, 0], 30], [[0, 1], 30]), brokers(0, 1, 2), 'size')
  assert.deepEqual(sizes(plan), [60, 60, 60])
  assert.equal(
    plan.moves.reduce((sum, { bytes }) => sum + bytes, 0),
    60 * mb,
  )
  assert.equal(plan.hasMore, false)
})

test('no reassignments are planned for brokers that are already balanced', () => {
  assert.deepEqual(planBalance(place([[0], 100], [[1], 103]), brokers(0, 1), 'size').moves, [])
})

test('draining a broker moves all its replicas, and each new replica takes the drained broker’s position in the replica list', () => {
  const plan = planEmptying(place([[2, 0], 10], [[1, 2], 10], [[0, 1], 10]), brokers(0, 1, 2), 2)
  assert.deepEqual(
    plan.moves.map(({ from, to }) => [from, to]),
    [
      [
        [2, 0],
        [1, 0],
      ],
      [
        [1, 2],
        [1, 0],
      ],
    ],
  )
  assert.deepEqual(plan.brokers[2]?.after, { replicas: 0, leads: 0, bytes: 0, bytesPerSecond: 0 })
})

test('a replica is not moved if no other broker can take it', () => {
  assert.deepEqual(planEmptying(place([[0, 1], 10]), brokers(0, 1), 1).moves, [])
})

test('replicas stay in different racks', () => {
  const racks = [
    { id: 0, rack: 'a' },
    { id: 1, rack: 'b' },
    { id: 2, rack: 'a' },
    { id: 3, rack: 'b' },
  ]
  for (const { to } of planEmptying(place([[0, 1], 10], [[3, 0], 20]), racks, 0).moves)
    assert.equal(new Set(to.map(id => racks[id]!.rack)).size, 2)
  assert.equal(planEmptying(place([[0, 1], 10]), racks.slice(0, 2), 0).moves.length, 0)
})

test('traffic is evened out separately from size', () => {
  const busy = { topic: 't', bytes: 0, bytesPerSecond: 50_000 }
  const partitions = [0, 1, 2, 3].map(partition => ({ ...busy, partition, replicas: [0] }))
  assert.deepEqual(
    planBalance(partitions, brokers(0, 1), 'traffic').brokers.map(({ after }) => after.bytesPerSecond),
    [100_000, 100_000],
  )
})

test('planning is fast for 10,000 partitions, and each plan is short enough to review', () => {
  const partitions = place(
    ...Array.from({ length: 10_000 }, (_, i): [number[], number] => [[i % 3, (i + 1) % 3], i % 7]),
  )
  const plan = planBalance(partitions, brokers(0, 1, 2, 3), 'size')
  assert.equal(plan.moves.length, 500)
  assert.equal(plan.hasMore, true)
})

test('new replicas go to other racks first, and are spread evenly', () => {
  const racks = [0, 1, 2, 3].map(id => ({ id, rack: id < 2 ? 'a' : 'b' }))
  const plan = planReplication(place([[0], 10], [[1], 10], [[2], 10], [[3], 10]), racks, 2)
  assert.deepEqual(
    plan.moves.map(({ to }) => to),
    [
      [0, 2],
      [1, 3],
      [2, 0],
      [3, 1],
    ],
  )
  assert.deepEqual(sizes(plan), [20, 20, 20, 20])
})

test('a lower replication factor keeps the leader and in-sync replicas, and copies nothing', () => {
  const [partition] = place([[0, 1, 2], 10])
  const kept = (factor: number) =>
    planReplication([{ ...partition!, leader: 2, isr: [1, 2] }], brokers(0, 1, 2), factor).moves.map(
      ({ to, bytes }) => [to, bytes],
    )
  assert.deepEqual([kept(3), kept(2), kept(1)], [[], [[[1, 2], 0]], [[[2], 0]]])
})

test('a plan that would fill the disks of a broker is refused', () => {
  const partitions = place([[0], 100])
  const withFree = (freeBytes: number | null) => [
    { id: 0, rack: null },
    {
      id: 1,
      rack: null,
      disks: disksOf([{ path: '/data', error: null, totalBytes: 200e6, freeBytes, replicas: [] }]),
    },
  ]
  assert.throws(() => planEmptying(partitions, withFree(105e6), 0), /more than 90 %/)
  assert.throws(() => planReplication(partitions, withFree(105e6), 2), /more than 90 %/)
  for (const freeBytes of [120e6, null])
    assert.equal(planEmptying(partitions, withFree(freeBytes), 0).moves.length, 1)
})

test('a plan shows a drained broker, and gives it nothing', () => {
  const partitions = place([[0], 30], [[2], 30])
  const plan = withDrained(planBalance(partitions, brokers(0, 2), 'size'), partitions, [1])
  assert.deepEqual([plan.moves, plan.drained, sizes(plan)], [[], [1], [30, 0, 30]])
})
