import { api, array, bool, bytes, int16, int32, int64, string, uuid } from './schema.ts'

// The requests of `vivarium backup`, `restore` and `undelete`. ApiVersions lists them only for Vivarium's own client.

const outcome = {
  throttleTimeMs: int32(),
  errorCode: int16(),
  errorMessage: string({ nullableSince: 0, default: null }),
}
const offsets = array({ partition: int32(), offset: int64(), metadata: string() })

/**
 * Pauses or resumes a coordinator's commits. A pause succeeds once all earlier commits have their markers, and
 * ends by itself after `timeoutMs`. A resumption succeeds only if the pause has lasted until then.
 */
export const pauseCommits = api(
  { key: 20_020, name: 'PauseCommits', versions: [0, 0], flexibleFrom: 0 },
  { pauseId: int32(), isPaused: bool(), timeoutMs: int32({ tag: 0, taggedSince: 0, default: 500 }) },
  { ...outcome, statePartitions: array({ index: int32(), leaderEpoch: int32() }) },
)

/**
 * Verifies the segments of a replica that hold a range of offsets. A backup uses this request to tell a gap that
 * compaction has left from a gap that damage has caused. The response gives the range that those segments cover.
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

/** Appends batches with their own offsets to a topic that is closed to producers. Idempotent. */
export const restoreRecords = api(
  { key: 20_021, name: 'RestoreRecords', versions: [0, 0], flexibleFrom: 0 },
  {
    topicId: uuid(),
    partition: int32(),
    logStartOffset: int64(),
    /** The log end offset in the previous response. */
    restoredOffset: int64(),
    batches: bytes(),
    /** Aborts the transactions that are open after these batches. */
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

/** Lists the deleted topics that are still kept, with this broker's replicas of them. */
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
      /** Whether ZooKeeper still has a topic of this name, as it does while the controller waits for a replica. */
      isDeleting: bool(),
      partitions: array({ isr: array(int32()) }),
      replicas: array({ partition: int32(), logEndOffset: int64(), sizeBytes: int64() }),
      /** Empty unless the request has a name. */
      groups: array({ groupId: string(), offsets }),
      /** The brokers that are down and may have a log of the topic: its replicas, and drained brokers. */
      absentBrokers: array(int32(), { tag: 0, taggedSince: 0 }),
    }),
  },
)

/** Undeletes a kept topic, with this ISR for each partition, or purges it. */
export const alterKeptTopic = api(
  { key: 20_024, name: 'AlterKeptTopic', versions: [0, 0], flexibleFrom: 0 },
  { topicId: uuid(), isPurge: bool(), partitions: array({ isr: array(int32()) }) },
  outcome,
)

/**
 * Stops one broker from creating a topic of this name, and from appending to the topic `replacedTopicId`, for
 * `durationMs`. A duration of 0 ends the reservation. Fails with TOPIC_ALREADY_EXISTS if a replica of that topic on
 * the broker has ever had a record.
 */
export const reserveTopicName = api(
  { key: 20_040, name: 'ReserveTopicName', versions: [0, 0], flexibleFrom: 0 },
  { name: string(), replacedTopicId: uuid(), durationMs: int32() },
  outcome,
)
