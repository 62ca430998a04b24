import { api, array, bool, float64, int16, int32, int64, string, uuid } from './schema.ts'

// Requests that only Vivarium's brokers serve. Their keys are far above Apache's, and those of other vendors.

/**
 * Describes the remote logs of every topic that has or once had the given name. Any broker can respond,
 * because the answer comes only from remote storage.
 */
export const describeRemoteLogs = api(
  { key: 20_000, name: 'DescribeRemoteLogs', versions: [0, 0], flexibleFrom: 0 },
  {
    topic: string(),
    /** The zero UUID lists all logs, without their lineages. */
    topicId: uuid(),
    partition: int32(),
  },
  {
    throttleTimeMs: int32(),
    errorCode: int16(),
    errorMessage: string({ nullableSince: 0, default: null }),
    logs: array({
      topicId: uuid(),
      partition: int32(),
      /** An error message for each corrupt segment. */
      unreadable: array(string()),
      /** The newest first. End offsets are exclusive. */
      lineages: array({
        leaderEpoch: int32(),
        startOffset: int64(),
        endOffset: int64(),
        segmentCount: int32(),
        sizeBytes: int64(),
        maxTimestampMs: int64(),
        gaps: array({ startOffset: int64(), endOffset: int64() }),
        openTransactions: array({ producerId: int64(), firstOffset: int64() }),
      }),
    }),
  },
)

/**
 * Asks the leader of an empty partition to restore the partition from remote storage. After
 * REQUEST_TIMED_OUT, the caller can resend the same request to keep waiting.
 */
export const restoreRemoteLog = api(
  { key: 20_001, name: 'RestoreRemoteLog', versions: [0, 0], flexibleFrom: 0 },
  {
    topic: string(),
    partition: int32(),
    sourceTopic: string(),
    sourceTopicId: uuid(),
    /** The lineage, as DescribeRemoteLogs has described it. */
    leaderEpoch: int32(),
    endOffset: int64(),
    timeoutMs: int32(),
  },
  {
    throttleTimeMs: int32(),
    errorCode: int16(),
    errorMessage: string({ nullableSince: 0, default: null }),
    copiedBytes: int64(),
    /** End of the restored log, with the markers of aborted transactions. */
    logEndOffset: int64({ default: -1 }),
  },
)

/** Tells how long ago consumers have last fetched from one broker. */
export const describeFetchTimes = api(
  { key: 20_004, name: 'DescribeFetchTimes', versions: [0, 0], flexibleFrom: 0 },
  { consumers: array({ clientId: string(), clientHost: string() }) },
  {
    throttleTimeMs: int32(),
    errorCode: int16(),
    /** In the order of the request; −1 for a consumer that the broker does not know. */
    idleMs: array(int64()),
  },
)

/** Lists the clients that have written to topics through one broker since its start. */
export const describeProducerTraffic = api(
  { key: 20_002, name: 'DescribeProducerTraffic', versions: [0, 0], flexibleFrom: 0 },
  {
    /** Null asks for all topics. */
    topics: array(string(), { nullableSince: 0 }),
  },
  {
    throttleTimeMs: int32(),
    errorCode: int16(),
    /** The list has every producer that has written within this time. */
    completeForMs: int64(),
    producers: array({
      topic: string(),
      clientId: string(),
      principal: string(),
      host: string(),
      /** Acknowledged records, and the size of their batches. */
      records: int64(),
      bytes: int64(),
      /** Averages over the last 15 to 30 seconds. */
      recordsPerSecond: float64(),
      bytesPerSecond: float64(),
      /** Time since the last write. */
      idleMs: int64(),
      /** Whether the connection of the last write has been closed. */
      hasDisconnected: bool({ tag: 0, taggedSince: 0 }),
    }),
  },
)
