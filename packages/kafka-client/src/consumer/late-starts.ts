import { errorCode, offsetForLeaderEpoch } from '@vivarium/kafka-protocol'
import { byTopic, partitionKey, partitionName } from '@vivarium/kafka-protocol/internal'
import type { Timer } from '@vivarium/platform'
import type { Cluster } from '../cluster/cluster.ts'
import { logOf } from '../cluster/internals.ts'
import { noLeader, tryOffsets } from '../cluster/log-offsets.ts'
import { isRetriable, KafkaError, ServerError } from '../common/errors.ts'
import { byPartition, type TopicPartition } from '../common/records.ts'
import { consumerVersions } from './reading.ts'

const retryBackoffMs = 500
const maxNamedPartitions = 10

/**
 * Where to start in a partition that is unavailable: at its first record, or at a timestamp. A reader that
 * wants only new records passes the time at which it began. The log end offset would be wrong, because producers
 * may find the new leader before the reader does.
 *
 * Timestamps come from the producers' clocks, so the records of a later leader epoch count as new, whatever their
 * timestamps are. The time matters only if the old leader may still have taken writes, or without leader epochs.
 */
export type LateStart = 'earliest' | number

interface Lookup extends TopicPartition {
  readonly at: LateStart
  /** The leader epoch when the partition was found unavailable; −1 if it is unknown. */
  readonly leaderEpoch: number
  readonly hadLeader: boolean
  onFound(offset: number): void
}

interface LateStartsHost {
  readonly cluster: Cluster
  isReadCommitted(): boolean
  fail(error: Error): void
}

/** Looks up the start offsets of unavailable partitions in the background, while the others are being read. */
export class LateStarts {
  readonly #host: LateStartsHost
  readonly #lookups = new Map<string, Lookup>()
  /** Set while an attempt is scheduled or running. */
  #timer: Timer | null = null
  #isClosed = false

  constructor(host: LateStartsHost) {
    this.#host = host
  }

  add({ topic, partition }: TopicPartition, at: LateStart, onFound: (offset: number) => void): void {
    if (this.#isClosed) return
    const { cluster } = this.#host
    const leaderEpoch = cluster.leaderEpochOf(topic, partition)
    const hadLeader = cluster.leaderOf(topic, partition) !== null
    this.#lookups.set(partitionKey({ topic, partition }), {
      topic,
      partition,
      at,
      leaderEpoch,
      hadLeader,
      onFound,
    })
    this.#timer ??= cluster.clock.after(0, () => void this.#attempt())
  }

  remove(partition: TopicPartition): void {
    this.#lookups.delete(partitionKey(partition))
  }

  close(): void {
    this.#isClosed = true
    this.#lookups.clear()
    this.#timer?.cancel()
  }

  async #attempt(): Promise<void> {
    const { cluster } = this.#host
    try {
      for (const [at, lookups] of Map.groupBy(this.#lookups.values(), ({ at }) => at))
        await this.#lookUp(lookups, at)
    } catch (error) {
      if (this.#isClosed || cluster.isClosed) return
      if (isRetriable(error)) logOf(cluster).retrying(error as Error)
      else this.#host.fail(error as Error)
    }
    this.#timer = null
    if (this.#lookups.size === 0) return
    this.#timer = cluster.clock.after(retryBackoffMs, () => void this.#attempt())
    const names = this.#lookups.values().take(maxNamedPartitions).map(partitionName).toArray()
    if (this.#lookups.size > names.length) names.push(`${this.#lookups.size - names.length} more`)
    logOf(cluster).warn(
      new KafkaError(
        `no leader is available for ${names.join(', ')}; reading starts there as soon as one is`,
      ),
    )
  }

  async #lookUp(lookups: readonly Lookup[], at: LateStart): Promise<void> {
    const { cluster } = this.#host
    const isReadCommitted = this.#host.isReadCommitted()
    // The ends come first, so that a record which arrives between the two requests is not skipped.
    const { offsets: ends } = await tryOffsets(cluster, lookups, 'latest', { isReadCommitted })
    const { offsets: starts } = await tryOffsets(cluster, ends, at, { isReadCommitted })
    const found = byPartition(starts)
    const endOf = byPartition(ends)
    const available = lookups.filter(lookup => found.has(partitionKey(lookup)))
    const epochEnds = await epochEndsOf(cluster, at === 'earliest' ? [] : available)
    for (const lookup of available) {
      const key = partitionKey(lookup)
      if (this.#lookups.get(key) !== lookup) continue
      this.#lookups.delete(key)
      const end = endOf.get(key)!.offset
      const listed = found.get(key)!.offset < 0 ? end : found.get(key)!.offset
      const epochEnd = epochEnds.get(key)
      lookup.onFound(epochEnd === undefined ? listed : Math.min(epochEnd, lookup.hadLeader ? listed : end))
    }
  }
}

/** Returns the offsets at which the lookups' leader epochs end, as far as the leaders know these epochs. */
async function epochEndsOf(cluster: Cluster, lookups: readonly Lookup[]): Promise<Map<string, number>> {
  const ends = new Map<string, number>()
  const withEpoch = lookups.filter(({ leaderEpoch }) => leaderEpoch >= 0)
  for (const [leader, list] of Map.groupBy(withEpoch, ({ topic, partition }) =>
    cluster.leaderOf(topic, partition),
  )) {
    if (leader === null) throw noLeader(list[0]!)
    const connection = await cluster.connectionFor({ partitions: list }, leader, 'control')
    if (connection.versionOf(offsetForLeaderEpoch, consumerVersions) === null) continue
    const topics = byTopic('topic', list, ({ topic, partition, leaderEpoch }) => ({
      partition,
      currentLeaderEpoch: cluster.leaderEpochOf(topic, partition),
      leaderEpoch,
    }))
    const answer = await cluster.broker(
      leader,
      offsetForLeaderEpoch,
      { replicaId: -1, topics },
      { versions: consumerVersions },
    )
    for (const { topic, partitions } of answer.topics)
      for (const { partition, errorCode: code, endOffset } of partitions) {
        if (code !== errorCode.NONE) throw new ServerError(code, `offsets of ${topic}-${partition}`)
        if (endOffset >= 0) ends.set(partitionKey({ topic, partition }), endOffset)
      }
  }
  return ends
}
