import type { TopicPartition } from '@vivarium/kafka-client'
import { partitionKey } from '@vivarium/kafka-protocol/internal'
import { MetricsPage } from './metrics-page.ts'

const metric = 'vivarium_log_retained_since_timestamp_seconds'
/** The times only advance, so an outdated one makes no alert late. */
const refreshMs = 60_000

export const retentionStartsQuery = `name[]=${metric}`

/**
 * Knows from when the retention of each partition's oldest segment counts. Only the brokers that count it from
 * the arrival of records report that. On other brokers, retention goes by the timestamps of the records. Pure.
 */
export class RetentionStarts {
  #sinceMs = new Map<string, number>()
  #readMs = Number.NEGATIVE_INFINITY

  isOutdated(nowMs: number): boolean {
    return nowMs - this.#readMs >= refreshMs
  }

  /** `pages` are the metrics of all brokers that have responded. */
  replace(pages: readonly string[], nowMs: number): void {
    this.#readMs = nowMs
    this.#sinceMs = new Map(
      pages
        .flatMap(page => new MetricsPage(page).series(metric))
        .map(({ labels, value }) => [
          partitionKey({ topic: labels.topic!, partition: Number(labels.partition) }),
          value * 1000,
        ]),
    )
  }

  /** Returns a wall-clock time, or undefined if the partition's leader has reported none. */
  of(partition: TopicPartition): number | undefined {
    return this.#sinceMs.get(partitionKey(partition))
  }
}
