import { errorCode, errorName, listOffsets, offsetForLeaderEpoch } from '@vivarium/kafka-protocol'
import type { BrokerChannels } from '../cluster/broker-channels.ts'
import type { FollowedPartition } from './fetch-plan.ts'

const listOffsetsVersion = 5
/** First version that can return the leader's local log start offset. */
const listLocalOffsetsVersion = 8
const offsetForLeaderEpochVersion = 3

export const latestOffset = -1
export const earliestOffset = -2
export const earliestLocalOffset = -4

interface LookupOptions {
  readonly broker: { readonly id: number }
  readonly channels: BrokerChannels
  readonly silenceMs: number
}

/** Asks a leader about its log, when a fetch has shown that a follower's log does not fit it. */
export class LeaderLookups {
  readonly #leader: number
  readonly #options: LookupOptions

  constructor(leader: number, options: LookupOptions) {
    this.#leader = leader
    this.#options = options
  }

  async offset({ partition, leaderEpoch }: FollowedPartition, timestamp: number): Promise<number> {
    const { broker, channels, silenceMs } = this.#options
    const { topic, partition: partitionIndex } = partition
    const asked = { partitionIndex, currentLeaderEpoch: leaderEpoch, timestamp }
    const response = await channels.request(
      this.#leader,
      listOffsets,
      timestamp === earliestLocalOffset ? listLocalOffsetsVersion : listOffsetsVersion,
      { replicaId: broker.id, topics: [{ name: topic, partitions: [asked] }] },
      { timeoutMs: silenceMs },
    )
    const result = response.topics[0]?.partitions[0]
    if (result === undefined || result.errorCode !== errorCode.NONE)
      throw new Error(`the leader did not return its offsets (${errorName(result?.errorCode ?? -1)})`)
    return result.offset
  }

  async endOfEpoch({ partition, leaderEpoch }: FollowedPartition, epoch: number): Promise<number> {
    const { broker, channels, silenceMs } = this.#options
    const asked = { partition: partition.partition, currentLeaderEpoch: leaderEpoch, leaderEpoch: epoch }
    const response = await channels.request(
      this.#leader,
      offsetForLeaderEpoch,
      offsetForLeaderEpochVersion,
      { replicaId: broker.id, topics: [{ topic: partition.topic, partitions: [asked] }] },
      { timeoutMs: silenceMs },
    )
    const result = response.topics[0]?.partitions[0]
    if (result === undefined || result.errorCode !== errorCode.NONE)
      throw new Error(`the leader did not return the end of an epoch (${errorName(result?.errorCode ?? -1)})`)
    return result.endOffset
  }
}
