import { type Cluster, KafkaError, type PartitionOffset } from '@vivarium/kafka-client'
import { RecordCursor } from '@vivarium/kafka-client/internal'
import { errorCode, fetch } from '@vivarium/kafka-protocol'
import { reportIfBug } from '@vivarium/platform/internal/base'

/** Limits the requests of one scrape. The other offsets follow in later ones. */
const maxFetches = 500
const fetchBytes = 16 * 1024

interface Lookup {
  next: number
  isFinal: boolean
  isDenied?: true
  timestampMs?: number
}

/**
 * Finds the first record that a consumer would receive at or after a committed offset. Some clients, such as
 * kafkajs, commit the offset after the last record, rather than after the transaction marker that follows it.
 * Without this lookup, their lag would never reach 0.
 */
export class ReadableOffsets {
  readonly #cluster: Cluster
  /**
   * Cached lookups, keyed by `topic partition offset`. `isFinal` means that the result cannot change: there
   * is a record at `next`, or the monitor is not authorized to read the topic.
   */
  #known = new Map<string, Lookup>()

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  /** The offset of the first readable record at or after this position, as far as it is known. */
  of(position: PartitionOffset): number | undefined {
    return this.#known.get(keyOf(position))?.next
  }

  /**
   * Like `of`, but takes a single last offset that the monitor may not read for a transaction marker.
   * Otherwise every idle transactional topic would seem to lose a record when its retention ends.
   */
  presumed(position: PartitionOffset, end: number): number | undefined {
    const { next, isDenied } = this.#known.get(keyOf(position)) ?? {}
    return isDenied && end - position.offset === 1 ? end : next
  }

  /** The timestamp of that record, if it is known. */
  timestampOf(position: PartitionOffset): number | undefined {
    const { timestampMs = -1 } = this.#known.get(keyOf(position)) ?? {}
    return timestampMs > 0 ? timestampMs : undefined
  }

  /** Examines these positions and forgets all others. `end` is the high watermark. */
  async examine(positions: readonly (PartitionOffset & { end: number })[]): Promise<void> {
    const before = this.#known
    const unique = [...new Map(positions.map(position => [keyOf(position), position]))]
    this.#known = new Map(unique.flatMap(([key]) => (before.has(key) ? [[key, before.get(key)!]] : [])))
    const open = unique
      .map(([key, position]) => ({ key, position, next: before.get(key)?.next ?? position.offset }))
      .filter(({ key, position, next }) => !before.get(key)?.isFinal && next < position.end)
      // Examine the smallest lags first, because they are most likely to be just a transaction marker.
      .sort((a, b) => a.position.end - a.next - (b.position.end - b.next))
      .slice(0, maxFetches)
    const byLeader = Map.groupBy(open, ({ position }) =>
      this.#cluster.leaderOf(position.topic, position.partition),
    )
    await Promise.all(
      [...byLeader].map(async ([leader, list]) => {
        if (leader === null) return
        try {
          for (const { key, position, next } of list)
            this.#known.set(key, await this.#fetch(leader, { ...position, offset: next }))
        } catch (error) {
          // The next scrape tries again. Until then, markers count as lag.
          if (!(error instanceof KafkaError)) throw error
        }
      }),
    )
  }

  async #fetch(leader: number, { topic, partition, offset }: PartitionOffset): Promise<Lookup> {
    const topics = [
      { topic, partitions: [{ partition, fetchOffset: offset, partitionMaxBytes: fetchBytes }] },
    ]
    const request = { maxWaitMs: 0, minBytes: 0, maxBytes: fetchBytes, isolationLevel: 1, topics }
    const answer = await this.#cluster.broker(leader, fetch, request, { lane: 'fetch', versions: [4, 12] })
    const found = answer.responses[0]?.partitions[0]
    if (found?.errorCode === errorCode.TOPIC_AUTHORIZATION_FAILED)
      return { next: offset, isFinal: true, isDenied: true }
    if (found === undefined || found.errorCode !== errorCode.NONE) return { next: offset, isFinal: false }
    const records = new RecordCursor(
      found.records ?? Buffer.alloc(0),
      offset,
      found.abortedTransactions ?? [],
    )
    try {
      return records.next()
        ? { next: records.offset, isFinal: true, timestampMs: records.timestampMs }
        : { next: records.nextOffset, isFinal: false }
    } catch (error) {
      reportIfBug(error)
      // A corrupt batch is not a marker: consumers have to get past it.
      return { next: offset, isFinal: true }
    }
  }
}

function keyOf({ topic, partition, offset }: PartitionOffset): string {
  return `${topic} ${partition} ${offset}`
}
