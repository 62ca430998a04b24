import { getOrInsert } from '@vivarium/platform/internal/base'
import type { Attempts } from '../../records.ts'
import { MetricsPage } from './metrics-page.ts'

const metric = 'vivarium_share_group_jobs'

/** Query that limits a metrics page to the wanted metric. */
export const jobsQuery = `name[]=${metric}`

/** Whether the broker reports the unacknowledged records of share groups. */
export function countsJobs(page: string): boolean {
  return page.includes(`# TYPE ${metric} `)
}

/**
 * Sums each share group's unacknowledged records over the Prometheus metrics pages of all brokers. The order
 * of the pages does not matter.
 */
export function jobCounts(pages: readonly string[]): ReadonlyMap<string, readonly Attempts[]> {
  const groups = new Map<string, Map<number, { held: number; released: number }>>()
  for (const { labels, value } of pages.flatMap(page => new MetricsPage(page).series(metric))) {
    const { group = '', state, deliveries } = labels
    const counts = getOrInsert(groups, group, () => new Map())
    const known = getOrInsert(counts, Number(deliveries), () => ({ held: 0, released: 0 }))
    known[state === 'held' ? 'held' : 'released'] += value
  }
  return new Map(
    Array.from(groups, ([group, counts]) => [
      group,
      Array.from(counts, ([attempt, jobs]) => ({ attempt, ...jobs })).sort((a, b) => a.attempt - b.attempt),
    ]),
  )
}
