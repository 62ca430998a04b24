import { api, array, type Infer, int16, int32, int64, string, uuid } from '../schema.ts'
import { stateBatch } from './common-structs.ts'

/**
 * The leader of a share partition reads its stored state (KIP-932).
 * See ReadShareGroupStateRequest.json in Apache Kafka.
 */
export const readShareGroupState = api(
  { key: 84, name: 'ReadShareGroupState', versions: [0, 0], flexibleFrom: 0 },
  {
    groupId: string(),
    topics: array({
      topicId: uuid(),
      partitions: array({
        partition: int32(),
        leaderEpoch: int32(),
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
        stateEpoch: int32(),
        startOffset: int64(),
        stateBatches: array(stateBatch),
      }),
    }),
  },
)
export type ReadShareGroupStateRequest = Infer<typeof readShareGroupState.request>
export type ReadShareGroupStateResponse = Infer<typeof readShareGroupState.response>
