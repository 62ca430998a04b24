import { api, array, bool, type Infer, int8, int16, int32, int64, string, struct, uuid } from '../schema.ts'

/**
 * A member of a share group acknowledges records that it acquired (KIP-932). See ShareAcknowledgeRequest.json in Apache Kafka.
 */
export const shareAcknowledge = api(
  { key: 79, name: 'ShareAcknowledge', versions: [0, 2], flexibleFrom: 0 },
  {
    groupId: string({ nullableSince: 0, default: null }),
    memberId: string({ nullableSince: 0 }),
    shareSessionEpoch: int32(),
    isRenewAck: bool({ since: 2 }),
    topics: array({
      topicId: uuid(),
      partitions: array({
        partitionIndex: int32(),
        acknowledgementBatches: array({
          firstOffset: int64(),
          lastOffset: int64(),
          acknowledgeTypes: array(int8()),
        }),
      }),
    }),
  },
  {
    throttleTimeMs: int32(),
    errorCode: int16(),
    errorMessage: string({ nullableSince: 0, default: null }),
    acquisitionLockTimeoutMs: int32({ since: 2, ignorable: true }),
    responses: array({
      topicId: uuid(),
      partitions: array({
        partitionIndex: int32(),
        errorCode: int16(),
        errorMessage: string({ nullableSince: 0, default: null }),
        currentLeader: struct({
          leaderId: int32(),
          leaderEpoch: int32(),
        }),
      }),
    }),
    nodeEndpoints: array({
      nodeId: int32(),
      host: string(),
      port: int32(),
      rack: string({ nullableSince: 0, default: null }),
    }),
  },
)
export type ShareAcknowledgeRequest = Infer<typeof shareAcknowledge.request>
export type ShareAcknowledgeResponse = Infer<typeof shareAcknowledge.response>
