import { api, array, type Infer, int32, string, uuid } from '../schema.ts'
import { initializeShareGroupState } from './83-initialize-share-group-state.ts'

/**
 * The group coordinator deletes the stored state of share partitions (KIP-932).
 * See DeleteShareGroupStateRequest.json in Apache Kafka.
 */
export const deleteShareGroupState = api(
  { key: 86, name: 'DeleteShareGroupState', versions: [0, 0], flexibleFrom: 0 },
  {
    groupId: string(),
    topics: array({
      topicId: uuid(),
      partitions: array({
        partition: int32(),
      }),
    }),
  },
  initializeShareGroupState.response,
)
export type DeleteShareGroupStateRequest = Infer<typeof deleteShareGroupState.request>
export type DeleteShareGroupStateResponse = Infer<typeof deleteShareGroupState.response>
