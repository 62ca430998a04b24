import { api, array, bool, type Infer, int8, int16, int32, int64, string } from '../schema.ts'
import { partitionError, partitionIndexesByName } from './common-structs.ts'

/**
 * The transaction coordinator tells partition leaders how a transaction has ended.
 * See WriteTxnMarkersRequest.json in Apache Kafka.
 */
export const writeTxnMarkers = api(
  { key: 27, name: 'WriteTxnMarkers', versions: [0, 2], flexibleFrom: 1 },
  {
    markers: array({
      producerId: int64(),
      producerEpoch: int16(),
      transactionResult: bool(),
      topics: array(partitionIndexesByName),
      coordinatorEpoch: int32(),
      transactionVersion: int8({ since: 2, ignorable: true }),
    }),
  },
  {
    markers: array({
      producerId: int64(),
      topics: array({
        name: string(),
        partitions: array(partitionError),
      }),
    }),
  },
)
export type WriteTxnMarkersRequest = Infer<typeof writeTxnMarkers.request>
export type WriteTxnMarkersResponse = Infer<typeof writeTxnMarkers.response>
