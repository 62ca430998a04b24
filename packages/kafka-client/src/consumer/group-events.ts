import type { Timer } from '@vivarium/platform'
import type { Cluster } from '../cluster/cluster.ts'
import { logOf } from '../cluster/internals.ts'
import { diagnostics, type PartitionLag, type Rebalance } from '../common/diagnostics.ts'
import { KafkaError } from '../common/errors.ts'
import type { Membership, PartitionOffset, TopicPartition } from '../common/records.ts'

/**
 * An event that a consumer passes to its `onEvent` callback. Only the classic protocol reports `joined`,
 * `rebalancing` and `heartbeat`.
 */
export type ConsumerEvent =
  | {
      type: 'joined'
      membership: Membership
      leaderId: string
      assignor: string
      /**
       * The partitions that the group leader has assigned. The consumer ignores partitions of topics to which
       * it has not subscribed.
       */
      partitions: readonly TopicPartition[]
    }
  | { type: 'rebalancing' | 'heartbeat'; membership: Membership }
  | { type: 'fetching'; brokerId: number }
  /** `partitions` is the number of partitions with records in the response. */
  | { type: 'fetched'; brokerId: number; partitions: number; durationMs: number }
  /**
   * The offsets from `offset` up to, but not including, `nextOffset` contain only transaction markers or
   * aborted records, so the application gets no records for them.
   */
  | {
      type: 'skipped'
      topic: string
      partition: number
      offset: number
      nextOffset: number
      endOffset: number
    }

const lagIntervalMs = 1_000
const maxListed = 10

/** Reports what a member of a group does, to the diagnostics channels and the logger. */
export class GroupEvents {
  readonly source: { readonly clientId: string; readonly groupId: string }
  readonly #cluster: Cluster

  constructor(cluster: Cluster, groupId: string) {
    this.#cluster = cluster
    this.source = { clientId: cluster.clientId, groupId }
  }

  warn(problem: string, cause?: unknown, stack?: string): void {
    logOf(this.#cluster).warn(new KafkaError(`group ${this.source.groupId}: ${problem}`, { cause }), stack)
  }

  consumed({ topic, partition }: TopicPartition, records: number): void {
    if (diagnostics.consume.hasSubscribers)
      diagnostics.consume.publish({ ...this.source, topic, partition, records })
  }

  committed(list: readonly PartitionOffset[], error: Error | null): void {
    if (!diagnostics.commit.hasSubscribers || list.length === 0) return
    const offsets = list.map(({ topic, partition, offset }) => ({ topic, partition, offset }))
    diagnostics.commit.publish({ ...this.source, offsets, error })
  }

  rebalanced(type: Rebalance['type'], partitions: readonly TopicPartition[]): void {
    diagnostics.rebalance.publish({ ...this.source, type, partitions })
    if (type === 'lost')
      this.warn(`lost ${listOf(partitions)}; the next owner starts at the last committed offsets`)
    else logOf(this.#cluster).info(`group ${this.source.groupId}: ${type} ${listOf(partitions)}`)
  }

  notCommitted(partitions: readonly TopicPartition[]): void {
    this.warn(
      `commit() has left out ${listOf(partitions)}, which this consumer had lost; their last records will be processed again`,
    )
  }

  /** Publishes the lag until the timer is cancelled. */
  watchLag(lagOf: () => PartitionLag[]): Timer {
    return this.#cluster.clock.every(lagIntervalMs, () => {
      if (diagnostics.lag.hasSubscribers) diagnostics.lag.publish({ ...this.source, partitions: lagOf() })
    })
  }
}

function listOf(partitions: readonly TopicPartition[]): string {
  const names = partitions.slice(0, maxListed).map(({ topic, partition }) => `${topic}-${partition}`)
  const more = partitions.length - names.length
  return `${names.join(', ') || 'no partitions'}${more > 0 ? ` and ${more} more` : ''}`
}
