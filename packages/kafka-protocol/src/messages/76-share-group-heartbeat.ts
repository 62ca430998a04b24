import { api, array, type Infer, int16, int32, string, struct, uuid } from '../schema.ts'

/**
 * A member of a share group heartbeats and receives its assignment (KIP-932).
 * See ShareGroupHeartbeatRequest.json in Apache Kafka.
 */
export const shareGroupHeartbeat = api(
  { key: 76, name: 'ShareGroupHeartbeat', versions: [0, 1], flexibleFrom: 0 },
  {
    groupId: string(),
    memberId: string(),
    memberEpoch: int32(),
    rackId: string({ nullableSince: 0, default: null }),
    subscribedTopicNames: array(string(), { nullableSince: 0, default: null }),
  },
  {
    throttleTimeMs: int32(),
    errorCode: int16(),
    errorMessage: string({ nullableSince: 0, default: null }),
    memberId: string({ nullableSince: 0, default: null }),
    memberEpoch: int32(),
    heartbeatIntervalMs: int32(),
    assignment: struct(
      {
        topicPartitions: array({
          topicId: uuid(),
          partitions: array(int32()),
        }),
      },
      { nullableSince: 0, default: null },
    ),
  },
)
export type ShareGroupHeartbeatRequest = Infer<typeof shareGroupHeartbeat.request>
export type ShareGroupHeartbeatResponse = Infer<typeof shareGroupHeartbeat.response>
