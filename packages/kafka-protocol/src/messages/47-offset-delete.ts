import { api, array, type Infer, int16, int32, string } from '../schema.ts'
import { partitionError } from './common-structs.ts'

/** Deletes committed offsets of a consumer group. See OffsetDeleteRequest.json in Apache Kafka. */
export const offsetDelete = api(
  { key: 47, name: 'OffsetDelete', versions: [0, 0], flexibleFrom: null },
  {
    groupId: string(),
    topics: array({
      name: string(),
      partitions: array({
        partitionIndex: int32(),
      }),
    }),
  },
  {
    errorCode: int16(),
    throttleTimeMs: int32({ ignorable: true }),
    topics: array({
      name: string(),
      partitions: array(partitionError),
    }),
  },
)
export type OffsetDeleteRequest = Infer<typeof offsetDelete.request>
export type OffsetDeleteResponse = Infer<typeof offsetDelete.response>
