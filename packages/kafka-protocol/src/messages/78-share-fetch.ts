import {
  api,
  array,
  bool,
  type Infer,
  int8,
  int16,
  int32,
  int64,
  records,
  string,
  struct,
  uuid,
} from '../schema.ts'
import { acknowledgementBatch, leaderAndEpoch, nodeEndpoint, partitionsByTopicId } from './common-structs.ts'

/**
 * A member of a share group acquires records, and acknowledges records that it acquired earlier (KIP-932).
 * See ShareFetchRequest.json in Apache Kafka.
 */
export const shareFetch = api(
  { key: 78, name: 'ShareFetch', versions: [0, 2], flexibleFrom: 0 },
  {
    groupId: string({ nullableSince: 0, default: null }),
    memberId: string({ nullableSince: 0 }),
    shareSessionEpoch: int32(),
    maxWaitMs: int32(),
    minBytes: int32(),
    maxBytes: int32({ default: 2147483647 }),
    maxRecords: int32({ since: 1 }),
    batchSize: int32({ since: 1 }),
    shareAcquireMode: int8({ since: 2, ignorable: true }),
    isRenewAck: bool({ since: 2 }),
    topics: array({
      topicId: uuid(),
      partitions: array({
        partitionIndex: int32(),
        partitionMaxBytes: int32({ until: 0 }),
        acknowledgementBatches: array(acknowledgementBatch),
      }),
    }),
    forgottenTopicsData: array(partitionsByTopicId),
  },
  {
    throttleTimeMs: int32(),
    errorCode: int16(),
    errorMessage: string({ nullableSince: 0, default: null }),
    acquisitionLockTimeoutMs: int32({ since: 1 }),
    responses: array({
      topicId: uuid(),
      partitions: array({
        partitionIndex: int32(),
        errorCode: int16(),
        errorMessage: string({ nullableSince: 0, default: null }),
        acknowledgeErrorCode: int16(),
        acknowledgeErrorMessage: string({ nullableSince: 0, default: null }),
        currentLeader: struct(leaderAndEpoch),
        records: records({ nullableSince: 0, nullableUntil: 0 }),
        acquiredRecords: array({
          firstOffset: int64(),
          lastOffset: int64(),
          deliveryCount: int16(),
        }),
      }),
    }),
    nodeEndpoints: array(nodeEndpoint),
  },
)
export type ShareFetchRequest = Infer<typeof shareFetch.request>
export type ShareFetchResponse = Infer<typeof shareFetch.response>
