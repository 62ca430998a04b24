import { partitionKey, partitionName } from '@vivarium/kafka-protocol/internal'
import type { Timer } from '@vivarium/platform'
import type { Cluster } from '../cluster/cluster.ts'
import { logOf } from '../cluster/internals.ts'
import { tryOffsets } from '../cluster/log-offsets.ts'
import { isRetriable, KafkaError } from '../common/errors.ts'
import { byPartition, type TopicPartition } from '../common/records.ts'

const retryBackoffMs = 500
const maxNamedPartitions = 10

/**
 * Where to start in a partition that is unavailable: at its first record, or at a timestamp. A reader that
 * wants only new records passes the time at which it began. The log end offset would be wrong, because producers
 * may find the new leader before the reader does.
 */
export type LateStart = 'earliest' | number

interface Lookup extends TopicPartition {
  readonly at: LateStart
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
    this.#lookups.set(partitionKey({ topic, partition }), { topic, partition, at, onFound })
    this.#timer ??= this.#host.cluster.clock.after(0, () => void this.#attempt())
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
    for (const lookup of lookups) {
      const key = partitionKey(lookup)
      const start = found.get(key)
      if (start === undefined || this.#lookups.get(key) !== lookup) continue
      this.#lookups.delete(key)
      lookup.onFound(start.offset < 0 ? endOf.get(key)!.offset : start.offset)
    }
  }
}
