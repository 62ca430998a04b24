import { api, array, type Infer, int16, int32, string, struct } from '../schema.ts'
import { partitionsByTopicId } from './common-structs.ts'

/**
 * A group member heartbeats and receives its assignment, in the consumer protocol (KIP-848). See
 * ConsumerGroupHeartbeatRequest.json in Apache Kafka.
 */
export const consumerGroupHeartbeat = api(
  { key: 68, name: 'ConsumerGroupHeartbeat', versions: [0, 1], flexibleFrom: 0 },
  {
    groupId: string(),
    memberId: string(),
    memberEpoch: int32(),
    instanceId: string({ nullableSince: 0, default: null }),
    rackId: string({ nullableSince: 0, default: null }),
    rebalanceTimeoutMs: int32({ default: -1 }),
    subscribedTopicNames: array(string(), { nullableSince: 0, default: null }),
    subscribedTopicRegex: string({ since: 1, nullableSince: 1, default: null }),
    serverAssignor: string({ nullableSince: 0, default: null }),
    topicPartitions: array(partitionsByTopicId, { nullableSince: 0, default: null }),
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
        topicPartitions: array(partitionsByTopicId),
      },
      { nullableSince: 0, default: null },
    ),
  },
)
export type ConsumerGroupHeartbeatRequest = Infer<typeof consumerGroupHeartbeat.request>
export type ConsumerGroupHeartbeatResponse = Infer<typeof consumerGroupHeartbeat.response>
