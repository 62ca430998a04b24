import { api, array, type Infer, int32, int64, string, uuid } from '../schema.ts'
import { initializeShareGroupState } from './83-initialize-share-group-state.ts'
import { stateBatch } from './common-structs.ts'

/**
 * The leader of a share partition stores changes to the share partition's state (KIP-932). See
 * WriteShareGroupStateRequest.json in Apache Kafka.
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
        stateBatches: array(stateBatch),
      }),
    }),
  },
  initializeShareGroupState.response,
)
export type WriteShareGroupStateRequest = Infer<typeof writeShareGroupState.request>
export type WriteShareGroupStateResponse = Infer<typeof writeShareGroupState.response>
