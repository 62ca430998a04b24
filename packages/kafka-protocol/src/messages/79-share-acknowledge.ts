import { api, array, bool, type Infer, int16, int32, string, struct, uuid } from '../schema.ts'
import { acknowledgementBatch, leaderAndEpoch, nodeEndpoint } from './common-structs.ts'

/**
 * A member of a share group acknowledges records that it acquired (KIP-932). See ShareAcknowledgeRequest.json
 * in Apache Kafka.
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
        acknowledgementBatches: array(acknowledgementBatch),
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
        currentLeader: struct(leaderAndEpoch),
      }),
    }),
    nodeEndpoints: array(nodeEndpoint),
  },
)
export type ShareAcknowledgeRequest = Infer<typeof shareAcknowledge.request>
export type ShareAcknowledgeResponse = Infer<typeof shareAcknowledge.response>
