import { api, array, type Infer, int16, int32, int64, string, uuid } from '../schema.ts'

/**
 * Returns the start offsets of a share group (KIP-932).
 * See DescribeShareGroupOffsetsRequest.json in Apache Kafka.
 */
export const describeShareGroupOffsets = api(
  { key: 90, name: 'DescribeShareGroupOffsets', versions: [0, 1], flexibleFrom: 0 },
  {
    groups: array({
      groupId: string(),
      topics: array(
        {
          topicName: string(),
          partitions: array(int32()),
        },
        { nullableSince: 0 },
      ),
    }),
  },
  {
    throttleTimeMs: int32(),
    groups: array({
      groupId: string(),
      topics: array({
        topicName: string(),
        topicId: uuid(),
        partitions: array({
          partitionIndex: int32(),
          startOffset: int64(),
          leaderEpoch: int32(),
          lag: int64({ since: 1, default: -1, ignorable: true }),
          errorCode: int16(),
          errorMessage: string({ nullableSince: 0, default: null }),
        }),
      }),
      errorCode: int16(),
      errorMessage: string({ nullableSince: 0, default: null }),
    }),
  },
)
export type DescribeShareGroupOffsetsRequest = Infer<typeof describeShareGroupOffsets.request>
export type DescribeShareGroupOffsetsResponse = Infer<typeof describeShareGroupOffsets.response>
