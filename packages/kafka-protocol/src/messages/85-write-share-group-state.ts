import { api, array, type Infer, int8, int16, int32, int64, string, uuid } from '../schema.ts'

/**
 * The leader of a share partition stores changes to its state (KIP-932). See WriteShareGroupStateRequest.json in Apache Kafka.
 */
export const writeShareGroupState = api(
  { key: 85, name: 'WriteShareGroupState', versions: [0, 1], flexibleFrom: 0 },
  {
    groupId: string(),
    topics: array({
      topicId: uuid(),
      partitions: array({
        partition: int32(),
        stateEpoch: int32(),
        leaderEpoch: int32(),
        startOffset: int64(),
        deliveryCompleteCount: int32({ since: 1, default: -1, ignorable: true }),
        stateBatches: array({
          firstOffset: int64(),
          lastOffset: int64(),
          deliveryState: int8(),
          deliveryCount: int16(),
        }),
      }),
    }),
  },
  {
    results: array({
      topicId: uuid(),
      partitions: array({
        partition: int32(),
        errorCode: int16(),
        errorMessage: string({ nullableSince: 0, default: null }),
      }),
    }),
  },
)
export type WriteShareGroupStateRequest = Infer<typeof writeShareGroupState.request>
export type WriteShareGroupStateResponse = Infer<typeof writeShareGroupState.response>
