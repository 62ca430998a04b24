import { api, array, type Infer, int32, string } from '../schema.ts'
import { consumerGroupHeartbeat } from './68-consumer-group-heartbeat.ts'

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
  consumerGroupHeartbeat.response,
)
export type ShareGroupHeartbeatRequest = Infer<typeof shareGroupHeartbeat.request>
export type ShareGroupHeartbeatResponse = Infer<typeof shareGroupHeartbeat.response>
