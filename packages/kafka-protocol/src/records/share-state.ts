import { array, int8, int16, int32, int64, stored, string, uuid } from '../schema.ts'

// The record types of `__share_group_state` (KIP-932). That topic stores a share group's start offset in each
// partition, and the offsets that were acknowledged out of order. The types have the same names and versions
// as in Apache's JSON files. A snapshot record holds the whole state, and later update records hold only the
// changes.

const ofPartition = { groupId: string(), topicId: uuid(), partition: int32() }
const stateBatches = array({
  firstOffset: int64(),
  lastOffset: int64(),
  deliveryState: int8(),
  deliveryCount: int16(),
})
/** Records whose delivery is complete, counted from the start offset; −1 if the writer did not count them. */
const deliveryCompleteCount = int32({ default: -1, tag: 0, taggedSince: 0 })

/** The version of a key identifies the type of its record. */
export const shareSnapshotKey = stored(
  { name: 'ShareSnapshotKey', versions: [0, 0], flexibleFrom: null },
  ofPartition,
)
export const shareUpdateKey = stored(
  { name: 'ShareUpdateKey', versions: [1, 1], flexibleFrom: null },
  ofPartition,
)

export const shareSnapshotValue = stored(
  { name: 'ShareSnapshotValue', versions: [0, 0], flexibleFrom: 0 },
  {
    snapshotEpoch: int32(),
    stateEpoch: int32(),
    leaderEpoch: int32(),
    startOffset: int64(),
    deliveryCompleteCount,
    createTimestamp: int64(),
    writeTimestamp: int64(),
    stateBatches,
  },
)

export const shareUpdateValue = stored(
  { name: 'ShareUpdateValue', versions: [0, 0], flexibleFrom: 0 },
  {
    snapshotEpoch: int32(),
    leaderEpoch: int32(),
    startOffset: int64(),
    deliveryCompleteCount,
    stateBatches,
  },
)
