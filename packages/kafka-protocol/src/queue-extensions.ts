import { api, array, bool, int8, int16, int32, int64, string } from './schema.ts'

// The requests with which operators look into a share group, and get it past a job. Only Vivarium's brokers
// serve them. Both go to the leader of the partition.

/** Lists the unfinished records of a share group. Kafka's own requests tell only the first one, and their number. */
export const describeShareJobs = api(
  { key: 20_060, name: 'DescribeShareJobs', versions: [0, 0], flexibleFrom: 0 },
  {
    groupId: string(),
    partitions: array({ topic: string(), partition: int32() }),
  },
  {
    throttleTimeMs: int32(),
    errorCode: int16(),
    /** Whether the group gives a record up after some number of deliveries. */
    hasDeliveryLimit: bool(),
    partitions: array({
      topic: string(),
      partition: int32(),
      errorCode: int16(),
      logStartOffset: int64(),
      endOffset: int64(),
      /** The members have finished no record from this offset on. Transaction markers do not count. */
      workedEndOffset: int64(),
      /** In offset order. It includes the records that were never delivered, and may begin before the log does. */
      unfinished: array({
        firstOffset: int64(),
        lastOffset: int64(),
        /** As in `__share_group_state`: 0 is available, 1 acquired, and 3 bound for the dead-letter topic. */
        deliveryState: int8(),
        deliveryCount: int16(),
      }),
    }),
  },
)

/** Finishes one delivered record of a share group, whether or not the group has members. */
export const skipShareJob = api(
  { key: 20_061, name: 'SkipShareJob', versions: [0, 0], flexibleFrom: 0 },
  {
    groupId: string(),
    topic: string(),
    partition: int32(),
    offset: int64(),
    /** The topic that first gets a copy of the record. Null drops the record. */
    deadLetterTopic: string({ nullableSince: 0 }),
  },
  {
    throttleTimeMs: int32(),
    errorCode: int16(),
    errorMessage: string({ nullableSince: 0, default: null }),
  },
)
