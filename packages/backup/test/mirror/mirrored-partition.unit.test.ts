// Histories that need several rare faults in a row, so that the simulation seldom produces them.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Cluster } from '@vivarium/kafka-client'
import { BatchCursor, buildBatch } from '@vivarium/kafka-protocol'
import { scanBatches } from '../../src/batches.ts'
import { FetchSession } from '../../src/mirror/fetch-session.ts'
import { MirroredPartition, type SourceLog } from '../../src/mirror/mirrored-partition.ts'

function newPartition(): MirroredPartition {
  const tombstones = { retentionMs: 1_000, readMs: 0 }
  const copy = {
    name: 'table',
    topicId: 'b',
    sourceTopicId: 'a',
    initialPartitions: 1,
    skipsRemoved: false,
    tombstones,
    stopReason: null,
  }
  const partition = new MirroredPartition(copy, 0, null)
  claim(partition, { leaderEpoch: 0, lastEpoch: -1, logEndOffset: 0 })
  verify(partition)
  return partition
}

function claim(
  partition: MirroredPartition,
  log: { leaderEpoch: number; lastEpoch: number; logEndOffset: number },
): void {
  partition.claimed(1, { ...log, token: 1, logStartOffset: 0, lastHeader: Buffer.alloc(0) })
}

function verify(partition: MirroredPartition, log: Partial<SourceLog> = {}): void {
  const end = { leaderEpoch: 0, endOffset: 100 }
  partition.restart('unverified', null)
  partition.verify({ leader: 1, leaderEpoch: 0, startOffset: 0, epochEnd: end, basisEnd: end, ...log })
}

/** Offers the record at `offset`, and appends it if the partition accepts it. */
function offer(
  partition: MirroredPartition,
  offset: number,
  { sourceEnd = offset + 1, nowMs = 0 } = {},
): void {
  const bytes = buildBatch({ records: [{ key: null, value: null, timestampMs: 0 }] })
  new BatchCursor(bytes).assign(offset, partition.source.leaderEpoch)
  partition.source.endOffset = sourceEnd
  const { batches } = scanBatches(bytes, partition.fetchOffset, true)
  if (partition.accept(bytes, batches, nowMs, nowMs) !== null) partition.appended(0, bytes)
}

const verdictOf = ({ copy }: MirroredPartition) =>
  /diverged|tombstones|unknown origin/.exec(copy.stopReason ?? '')?.[0]

test('a gap is harmless for half of delete.retention.ms after the mirror was last caught up', () => {
  const partition = newPartition()
  offer(partition, 0)
  offer(partition, 1, { nowMs: 5_000 })
  offer(partition, 5, { nowMs: 5_499 })
  assert.equal(verdictOf(partition), undefined)
  offer(partition, 9, { nowMs: 5_999 })
  assert.deepEqual([verdictOf(partition), partition.position], ['tombstones', 6])
})

test('raising delete.retention.ms does not excuse a gap from before the change', () => {
  const partition = newPartition()
  offer(partition, 0)
  partition.copy.tombstones = { retentionMs: 86_400_000, readMs: 0 }
  offer(partition, 5, { nowMs: 2_000 })
  assert.equal(verdictOf(partition), 'tombstones')
})

test('the gaps of another replica are doubted only during the first copy', () => {
  for (const [sourceEnd, verdict] of [
    [50, 'tombstones'],
    [1, undefined],
  ] as const) {
    const partition = newPartition()
    offer(partition, 0, { sourceEnd })
    verify(partition, { leader: 2, leaderEpoch: 1 })
    offer(partition, 5)
    assert.equal(verdictOf(partition), verdict)
  }
})

test('a source that loses the records which justified a gap has diverged', () => {
  const partition = newPartition()
  offer(partition, 5, { sourceEnd: 50 })
  const end = { leaderEpoch: 0, endOffset: 20 }
  verify(partition, { leaderEpoch: 1, epochEnd: end, basisEnd: end })
  assert.equal(verdictOf(partition), 'diverged')
})

test('an older log of the target is checked against the source epoch from which it was copied', () => {
  const partition = newPartition()
  for (const offset of [0, 1]) offer(partition, offset)
  // Both sites lose offset 1, and the source writes another record there.
  const truncated = { leaderEpoch: 1, epochEnd: { leaderEpoch: 0, endOffset: 1 } }
  claim(partition, { leaderEpoch: 1, lastEpoch: 0, logEndOffset: 1 })
  verify(partition, truncated)
  offer(partition, 1)
  assert.deepEqual([verdictOf(partition), partition.sourceEpoch], [undefined, 1])
  claim(partition, { leaderEpoch: 2, lastEpoch: 0, logEndOffset: 2 })
  assert.equal(partition.sourceEpoch, 0)
  verify(partition, truncated)
  assert.equal(verdictOf(partition), 'diverged')
})

test('a log that the mirror has not written is never continued', () => {
  const partition = newPartition()
  claim(partition, { leaderEpoch: 0, lastEpoch: 0, logEndOffset: 3 })
  assert.equal(verdictOf(partition), 'unknown origin')
})

test('a fetch session is renewed, because older brokers do not report the start offset of an idle partition', async () => {
  let nowMs = 0
  const epochs: number[] = []
  const source = {
    clock: { monotonicMs: () => nowMs },
    random: { below: () => 0 },
    broker: async (_id: number, _api: unknown, { sessionEpoch }: { sessionEpoch: number }) => {
      epochs.push(sessionEpoch)
      return { errorCode: 0, throttleTimeMs: 0, sessionId: 7, responses: [] }
    },
  }
  const session = new FetchSession(source as unknown as Cluster, 1, 1_000)
  const partitions = [newPartition()]
  for (nowMs of [0, 500, 1_000, 1_500, 2_000]) await session.fetch(partitions, 1_000)
  assert.deepEqual(epochs, [0, 1, 2, 0, 1])
})
