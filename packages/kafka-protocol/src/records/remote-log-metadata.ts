import { array, bool, bytes, type Infer, int8, int32, int64, string, struct, typed, uuid } from '../schema.ts'

// The records of `__remote_log_metadata`, which lists the segments in remote storage (KIP-405). The records
// have the same names as in Apache's JSON files. Apache declares two more record types, which are omitted
// here because Apache never writes them to the topic.

const topicIdPartition = struct({ name: string(), id: uuid(), partition: int32() })
const remoteLogSegmentId = struct({ topicIdPartition, id: uuid() })
const customMetadata = bytes({ nullableSince: 0, default: null })

/** A segment that is about to be copied. */
export const remoteLogSegmentMetadata = typed(
  { name: 'RemoteLogSegmentMetadataRecord', type: 0, versions: [0, 0], flexibleFrom: 0 },
  {
    remoteLogSegmentId,
    startOffset: int64(),
    /** Offset of the last record. */
    endOffset: int64(),
    brokerId: int32(),
    maxTimestampMs: int64(),
    eventTimestampMs: int64(),
    segmentLeaderEpochs: array({ leaderEpoch: int32(), offset: int64() }),
    segmentSizeInBytes: int32(),
    customMetadata,
    remoteLogSegmentState: int8(),
  },
)
export type RemoteLogSegmentMetadata = Infer<typeof remoteLogSegmentMetadata.fields>

/** The same record with an extension in a tagged field, which Apache's brokers skip. */
export const extendedRemoteLogSegmentMetadata = typed(
  { name: 'RemoteLogSegmentMetadataRecord', type: 0, versions: [0, 0], flexibleFrom: 0 },
  {
    ...remoteLogSegmentMetadata.fields,
    /** The time at which the cluster got the segment's last record. */
    arrivedMs: int64({ default: -1, tag: 20_000, taggedSince: 0 }),
  },
)

/** A state change of a segment that is being copied or deleted. */
export const remoteLogSegmentUpdate = typed(
  { name: 'RemoteLogSegmentMetadataUpdateRecord', type: 1, versions: [0, 0], flexibleFrom: 0 },
  {
    remoteLogSegmentId,
    brokerId: int32(),
    eventTimestampMs: int64(),
    customMetadata,
    remoteLogSegmentState: int8(),
  },
)
export type RemoteLogSegmentUpdate = Infer<typeof remoteLogSegmentUpdate.fields>

/** The same record with an extension in a tagged field, which Apache's brokers skip. */
export const extendedRemoteLogSegmentUpdate = typed(
  { name: 'RemoteLogSegmentMetadataUpdateRecord', type: 1, versions: [0, 0], flexibleFrom: 0 },
  {
    ...remoteLogSegmentUpdate.fields,
    /** Whether the partition's log has lost the records of the segment. */
    isOrphaned: bool({ default: false, tag: 20_000, taggedSince: 0 }),
  },
)
