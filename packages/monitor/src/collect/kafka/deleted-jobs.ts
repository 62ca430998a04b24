import type { TopicPartition } from '@vivarium/kafka-client'
import { getOrInsert } from '@vivarium/platform/internal/base'
import type { GroupRecord } from '../../records.ts'
import { MetricsPage } from './metrics-page.ts'

const metric = 'vivarium_share_group_dropped_records_total'

export const deletedJobsQuery = `name[]=${metric}`

/** Drops that are further apart than this are counted separately. */
const episodeMs = 3_600_000

type Dropped = NonNullable<GroupRecord['dropped']>

/**
 * Follows the records that share groups have never finished, because they were deleted or because the broker dropped
 * them. A running group moves on, so its offsets show no gap. Only Vivarium's brokers count them. Pure.
 */
export class DeletedJobs {
  /** The last counters, by the URL of their page. */
  readonly #counters = new Map<string, Map<string, number>>()
  readonly #untaken = new Map<string, number>()
  /** The records that were dropped since `droppedOf` was last called, by group and topic. */
  readonly #dropped = new Map<string, Map<string, number>>()
  #startsAtZero = false

  /** Call it while the cluster has no share group. A group can drop records before its first sample. */
  noteNoGroups(): void {
    this.#startsAtZero = true
  }

  /** The first page of a broker is otherwise only a baseline. */
  add(url: string, page: string): void {
    const earlier = this.#counters.get(url) ?? (this.#startsAtZero ? new Map<string, number>() : undefined)
    const counters = new Map<string, number>()
    this.#counters.set(url, counters)
    for (const { labels, value } of new MetricsPage(page).series(metric)) {
      const { topic = '', partition, group = '', reason } = labels
      const key = `${topic} ${partition} ${group}`
      counters.set(`${reason} ${key}`, value)
      const before = earlier === undefined ? value : (earlier.get(`${reason} ${key}`) ?? 0)
      // A broker counts from zero after a restart.
      const growth = value < before ? value : value - before
      if (growth === 0) continue
      if (reason === 'deleted') this.#untaken.set(key, (this.#untaken.get(key) ?? 0) + growth)
      else {
        const byTopic = getOrInsert(this.#dropped, group, () => new Map<string, number>())
        byTopic.set(topic, (byTopic.get(topic) ?? 0) + growth)
      }
    }
  }

  /** Returns how many deleted records the group has skipped in a partition since the last call. */
  take(group: string, { topic, partition }: TopicPartition): number {
    const key = `${topic} ${partition} ${group}`
    const count = this.#untaken.get(key) ?? 0
    this.#untaken.delete(key)
    return count
  }

  /** Adds the records that the brokers have dropped since the last call to those of the group's `earlier` sample. */
  droppedOf(group: string, earlier: Dropped | undefined, ts: number): Dropped | undefined {
    const recent = earlier !== undefined && ts - earlier.ts < episodeMs ? earlier : undefined
    const byTopic = this.#dropped.get(group)
    if (byTopic === undefined) return recent
    this.#dropped.delete(group)
    const records = byTopic.values().reduce((sum, count) => sum + count, recent?.records ?? 0)
    return { records, topics: [...new Set([...(recent?.topics ?? []), ...byTopic.keys()])], ts }
  }
}
