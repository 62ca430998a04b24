import { api, array, type Infer, int16, int32, int64, string, uuid } from '../schema.ts'

/**
 * Resets the start offsets of an empty share group (KIP-932). See AlterShareGroupOffsetsRequest.json in
 * Apache Kafka.
 */
export const alterShareGroupOffsets = api(
  { key: 91, name: 'AlterShareGroupOffsets', versions: [0, 0], flexibleFrom: 0 },
  {
    groupId: string(),
    topics: array({
      topicName: string(),
      partitions: array({
        partitionIndex: int32(),
        startOffset: int64(),
      }),
    }),
  },
  {
    throttleTimeMs: int32(),
    errorCode: int16(),
    errorMessage: string({ nullableSince: 0, default: null }),
    responses: array({
      topicName: string(),
      topicId: uuid(),
      partitions: array({
        partitionIndex: int32(),
        errorCode: int16(),
        errorMessage: string({ nullableSince: 0, default: null }),
      }),
    }),
  },
)
export type AlterShareGroupOffsetsRequest = Infer<typeof alterShareGroupOffsets.request>
export type AlterShareGroupOffsetsResponse = Infer<typeof alterShareGroupOffsets.response>
