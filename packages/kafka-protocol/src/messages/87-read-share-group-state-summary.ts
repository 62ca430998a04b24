import { api, array, type Infer, int16, int32, int64, string, uuid } from '../schema.ts'
import { readShareGroupState } from './84-read-share-group-state.ts'

/**
 * The group coordinator reads the start offsets of share partitions (KIP-932).
 * See ReadShareGroupStateSummaryRequest.json in Apache Kafka.
 */
export const readShareGroupStateSummary = api(
  { key: 87, name: 'ReadShareGroupStateSummary', versions: [0, 1], flexibleFrom: 0 },
  readShareGroupState.request,
  {
    results: array({
      topicId: uuid(),
      partitions: array({
        partition: int32(),
        errorCode: int16(),
        errorMessage: string({ nullableSince: 0, default: null }),
        stateEpoch: int32(),
        leaderEpoch: int32(),
        startOffset: int64(),
        deliveryCompleteCount: int32({ since: 1, default: -1, ignorable: true }),
      }),
    }),
  },
)
export type ReadShareGroupStateSummaryRequest = Infer<typeof readShareGroupStateSummary.request>
export type ReadShareGroupStateSummaryResponse = Infer<typeof readShareGroupStateSummary.response>
