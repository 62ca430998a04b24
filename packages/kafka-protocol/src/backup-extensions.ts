import { api, array, bool, bytes, int16, int32, int64, string, uuid } from './schema.ts'

// The requests of `vivarium backup`, `restore` and `undelete`. A broker advertises these requests in
// ApiVersions only to Vivarium's own client.

const outcome = {
  throttleTimeMs: int32(),
  errorCode: int16(),
  errorMessage: string({ nullableSince: 0, default: null }),
}
const offsets = array({ partition: int32(), offset: int64(), metadata: string() })

/**
 * Pauses or resumes commits on a transaction coordinator. The pause request succeeds once the markers of all
 * earlier commits have been written. A pause expires by itself after `timeoutMs`. The resume request fails if
 * the pause has already ended.
 */
export const pauseCommits = api(
  { key: 20_020, name: 'PauseCommits', versions: [0, 0], flexibleFrom: 0 },
  { pauseId: int32(), isPaused: bool(), timeoutMs: int32({ tag: 0, taggedSince: 0, default: 500 }) },
  { ...outcome, statePartitions: array({ index: int32(), leaderEpoch: int32() }) },
)

/**
 * Verifies the segments of a replica that hold a range of offsets. A backup sends this request to find out
 * whether a gap in the offsets was caused by compaction or by damage. The response gives the offset range
 * that the verified segments cover.
 */
export const verifySegments = api(
  { key: 20_029, name: 'VerifySegments', versions: [0, 0], flexibleFrom: 0 },
  { topicId: uuid(), partition: int32(), startOffset: int64(), endOffset: int64() },
  {
    ...outcome,
    isDamaged: bool(),
    /** Whether the requested range has any batch, locally or in remote storage. */
    hasRecords: bool(),
    startOffset: int64(),
    endOffset: int64(),
  },
)

/**
 * Appends restored batches at their original offsets, to a topic that is closed to producers. The request is
 * idempotent.
 */
export const restoreRecords = api(
  { key: 20_021, name: 'RestoreRecords', versions: [0, 0], flexibleFrom: 0 },
  {
    topicId: uuid(),
    partition: int32(),
    logStartOffset: int64(),
    /**
     * The `logEndOffset` of the previous RestoreRecords response for this partition, or 0 in the first
     * request.
     */
    restoredOffset: int64(),
    batches: bytes(),
    /**
     * Marks the final request for the partition. The broker then aborts any transactions that are still open.
     */
    isLast: bool(),
  },
  { ...outcome, logEndOffset: int64() },
)

/** Like OffsetCommit, but the group may have members, and the topic need not exist yet. */
export const restoreOffsets = api(
  { key: 20_022, name: 'RestoreOffsets', versions: [0, 0], flexibleFrom: 0 },
  { groupId: string(), topic: string(), topicId: uuid(), offsets },
  outcome,
)

/**
 * Lists the deleted topics whose data is still kept for an undelete, and this broker's replicas of those
 * topics.
 */
export const describeKeptTopics = api(
  { key: 20_023, name: 'DescribeKeptTopics', versions: [0, 0], flexibleFrom: 0 },
  { name: string({ nullableSince: 0 }) },
  {
    ...outcome,
    topics: array({
      name: string(),
      topicId: uuid(),
      deletedMs: int64(),
      expiresMs: int64(),
      /**
       * Whether ZooKeeper still has a topic with this name, for example because the controller is waiting for
       * a replica to be deleted.
       */
      isDeleting: bool(),
      partitions: array({ isr: array(int32()) }),
      replicas: array({
        partition: int32(),
        logEndOffset: int64(),
        sizeBytes: int64(),
        /** Whether the broker missed the deletion, so that a power loss may have shortened the log unnoticed. */
        isUnconfirmed: bool({ tag: 0, taggedSince: 0 }),
        /** Whether the log is from an older snapshot of its volume, so that it leads only if no replica has more. */
        isOutdated: bool({ tag: 1, taggedSince: 0 }),
      }),
      /**
       * The offsets that consumer groups had committed for the topic. Empty unless the request names a topic.
       */
      groups: array({ groupId: string(), offsets }),
      /**
       * The brokers that are down and may still store data of the topic, either because they were assigned a
       * replica or because they have been drained.
       */
      absentBrokers: array(int32(), { tag: 0, taggedSince: 0 }),
    }),
    /** The partitions whose logs this broker has set aside, other than those of kept topics. */
    strayLogs: array(string(), { tag: 0, taggedSince: 0 }),
    drainedBrokers: array(int32(), { tag: 1, taggedSince: 0 }),
    /** The partitions whose remote segments no topic uses, and that this broker keeps for lack of proof. */
    strayRemoteLogs: array(
      { topic: string(), topicId: uuid(), sizeBytes: int64() },
      { tag: 2, taggedSince: 0 },
    ),
  },
)

/**
 * Undeletes or purges a deleted topic that the brokers still keep. For an undelete, `partitions` gives the
 * ISR of each partition, and the other replicas that have every committed record.
 */
export const alterKeptTopic = api(
  { key: 20_024, name: 'AlterKeptTopic', versions: [0, 0], flexibleFrom: 0 },
  {
    topicId: uuid(),
    isPurge: bool(),
    partitions: array({ isr: array(int32()), eligibleLeaders: array(int32(), { tag: 0, taggedSince: 0 }) }),
  },
  outcome,
)

/**
 * Reserves a topic name on one broker for `durationMs`; a duration of 0 ends the reservation. While the name
 * is reserved, the broker neither creates a topic with that name nor appends to the topic `replacedTopicId`.
 * Fails with TOPIC_ALREADY_EXISTS if the broker's replicas of `replacedTopicId` have ever held a record.
 */
export const reserveTopicName = api(
  { key: 20_040, name: 'ReserveTopicName', versions: [0, 0], flexibleFrom: 0 },
  { name: string(), replacedTopicId: uuid(), durationMs: int32() },
  outcome,
)
