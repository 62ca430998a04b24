import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ProgressOfPartition } from '../../src/groups/share/state/progress-of-partition.ts'
import {
  deletionOf,
  merged,
  recordState,
  type ShareProgress,
  type StateBatch,
  snapshotOf,
  updateOf,
} from '../../src/groups/share/state/share-progress.ts'

// The progress of share groups as `__share_group_state` keeps it.

const { available, accepted, archived } = recordState

const batch = (firstOffset: number, lastOffset: number, deliveryState: number, deliveryCount = 1) => ({
  firstOffset,
  lastOffset,
  deliveryState,
  deliveryCount,
})

test('newer states replace older ones, in any order of arrival', () => {
  const before = [batch(0, 9, available), batch(12, 15, accepted)]
  const after = [batch(5, 6, accepted), batch(10, 12, available, 2), batch(14, 20, archived)]
  const both = [
    batch(0, 4, available),
    batch(5, 6, accepted),
    batch(7, 9, available),
    batch(10, 11, available, 2),
    batch(12, 20, archived),
  ]
  assert.deepEqual(merged(before, after, 0), both)
  assert.deepEqual(merged(after, before, 0), both)
  assert.deepEqual(merged(both, after, 0), both)
  assert.deepEqual(merged(before, after, 6), [batch(6, 6, accepted), ...both.slice(2)])
})

test('finished batches are joined under their highest delivery count, and no late write revives them', () => {
  let stored: readonly StateBatch[] = [batch(0, 0, available, 9)]
  for (let offset = 1; offset <= 1_000; offset++)
    stored = merged(
      stored,
      [batch(offset, offset, offset % 2 === 0 ? accepted : archived, 1 + (offset % 3))],
      0,
    )
  assert.deepEqual(stored, [batch(0, 0, available, 9), batch(1, 1_000, archived, 3)])
  assert.deepEqual(merged(stored, [batch(5, 5, available, 4)], 0), stored)
})

const id = { groupId: 'workers', topicId: 'AAAAAAAAAAAAAAAAAAAAAQ', partition: 3 }
const fresh: ShareProgress = {
  snapshotEpoch: 0,
  stateEpoch: 1,
  leaderEpoch: 0,
  startOffset: -1,
  deliveryCompleteCount: -1,
  stateBatches: [],
}

test('a coordinator that takes over replays snapshots and updates, and knows which records it needs', () => {
  const state = new ProgressOfPartition()
  let offset = 0
  const replay = ({ key, value }: { key: Buffer; value: Buffer | null }) =>
    state.replay({ key, value, offset: offset++, headers: [], timestampMs: 0 } as never)
  const update = (startOffset: number, ...stateBatches: StateBatch[]) =>
    replay(updateOf(id, { leaderEpoch: 4, startOffset, deliveryCompleteCount: 0, stateBatches }, 0))
  replay(snapshotOf({ ...id, partition: 4 }, fresh, 0))
  replay(snapshotOf(id, fresh, 0))
  update(10)
  update(10, batch(12, 13, accepted))
  const { progress, updateCount } = state.get(id)!
  assert.deepEqual([progress.startOffset, progress.leaderEpoch, updateCount], [10, 4, 2])
  assert.deepEqual(progress.stateBatches, [batch(12, 13, accepted)])
  assert.equal(state.neededFrom(offset), 0)
  replay(deletionOf({ ...id, partition: 4 }))
  assert.equal(state.neededFrom(offset), 1)
  replay(deletionOf(id))
  update(20)
  assert.deepEqual([state.get(id), state.neededFrom(offset)], [null, offset])
})
