import { api, array, int16, int32, int64, string } from '../schema.ts'

const replicaStates = array({
  replicaId: int32(),
  logEndOffset: int64(),
  lastFetchTimestamp: int64({ since: 1, default: -1 }),
  lastCaughtUpTimestamp: int64({ since: 1, default: -1 }),
})

/**
 * Describes the controller quorum of a KRaft cluster. Our brokers do not serve this request. See
 * DescribeQuorumRequest.json in Apache Kafka.
 */
export const describeQuorum = api(
  { key: 55, name: 'DescribeQuorum', versions: [0, 1], flexibleFrom: 0 },
  { topics: array({ topicName: string(), partitions: array({ partitionIndex: int32() }) }) },
  {
    errorCode: int16(),
    topics: array({
      topicName: string(),
      partitions: array({
        partitionIndex: int32(),
        errorCode: int16(),
        leaderId: int32(),
        leaderEpoch: int32(),
        highWatermark: int64(),
        currentVoters: replicaStates,
        observers: replicaStates,
      }),
    }),
  },
)
