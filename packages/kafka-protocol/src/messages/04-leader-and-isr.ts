import { api, array, bool, type Infer, int8, int16, int32, int64, string, uuid } from '../schema.ts'

const partitionState = {
  topicName: string({ until: 1, ignorable: true }),
  partitionIndex: int32(),
  controllerEpoch: int32(),
  leader: int32(),
  leaderEpoch: int32(),
  isr: array(int32()),
  partitionEpoch: int32(),
  replicas: array(int32()),
  addingReplicas: array(int32(), { since: 3, ignorable: true }),
  removingReplicas: array(int32(), { since: 3, ignorable: true }),
  isNew: bool({ since: 1, ignorable: true }),
  leaderRecoveryState: int8({ since: 6 }),
  /** Vivarium's addition to a role without a leader: the replica must delete its records before this offset. */
  logStartOffset: int64({ since: 5, tag: 20_000, taggedSince: 5 }),
}

const logEnd = {
  partitionIndex: int32(),
  endOffset: int64(),
  lastEpoch: int32(),
  startOffset: int64({ tag: 0, taggedSince: 5, default: -1 }),
  epochs: array({ epoch: int32(), startOffset: int64() }, { tag: 1, taggedSince: 5 }),
  hasCrashed: bool({ tag: 2, taggedSince: 5 }),
}

const partitionResult = {
  topicName: string({ until: 4, ignorable: true }),
  partitionIndex: int32(),
  errorCode: int16(),
}

/**
 * The controller makes a broker leader or follower of partitions. See LeaderAndIsrRequest.json in Apache
 * Kafka.
 */
export const leaderAndIsr = api(
  { key: 4, name: 'LeaderAndIsr', versions: [0, 7], flexibleFrom: 4 },
  {
    controllerId: int32(),
    isKRaftController: bool({ since: 7 }),
    controllerEpoch: int32(),
    brokerEpoch: int64({ since: 2, default: -1, ignorable: true }),
    type: int8({ since: 5 }),
    ungroupedPartitionStates: array(partitionState, { until: 1 }),
    topicStates: array(
      {
        topicName: string({ since: 2 }),
        topicId: uuid({ since: 5, ignorable: true }),
        partitionStates: array(partitionState, { since: 2 }),
      },
      { since: 2 },
    ),
    liveLeaders: array({
      brokerId: int32(),
      hostName: string(),
      port: int32(),
    }),
  },
  {
    errorCode: int16(),
    partitionErrors: array(partitionResult, { until: 4 }),
    topics: array(
      {
        topicId: uuid({ since: 5 }),
        partitionErrors: array(partitionResult, { since: 5 }),
        /** Vivarium's addition: how far the logs of the partitions without a leader reach. */
        logEnds: array(logEnd, { since: 5, tag: 20_000, taggedSince: 5 }),
      },
      { since: 5 },
    ),
  },
)
export type LeaderAndIsrRequest = Infer<typeof leaderAndIsr.request>
export type LeaderAndIsrResponse = Infer<typeof leaderAndIsr.response>

/**
 * The types of a LeaderAndIsr request. A full request lists all partitions of a broker, and the broker drops
 * any partition that is not listed. Apache's controllers never send a full request in ZooKeeper mode.
 */
export const leaderAndIsrType = { partial: 0, full: 2 } as const
