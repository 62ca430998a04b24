import { failingDeliveries, type GroupPosition, unfinishedJobs } from '@vivarium/kafka-client/internal'
import type { FailingJobs } from '../../records/groups.ts'
import { nextExpiry, type RetainedPartition } from '../../rules/groups/group-losses.ts'

const maxPartitions = 20

/** Describes the failing jobs that no delivery limit will remove. `retained` has an entry for each position. */
export function failingJobsOf(
  positions: readonly GroupPosition[],
  retained: readonly RetainedPartition[],
): FailingJobs[] {
  const all = positions.flatMap((position, index): FailingJobs[] => {
    if (position.queue?.jobs?.hasDeliveryLimit !== false) return []
    const jobs = [...unfinishedJobs(position, failingDeliveries)]
    if (jobs.length === 0) return []
    // Name the oldest job, unless a later one has failed much more often.
    const { state: _, ...worst } = jobs.reduce((a, b) => (b.deliveries > 2 * a.deliveries ? b : a))
    const { setting } = retained[index]!
    const { share = 0, leftMs } = nextExpiry(retained[index]!) ?? {}
    const retention = setting('retention.ms') === undefined ? {} : { retention: { share, leftMs } }
    return [{ ...worst, count: jobs.length, ...retention }]
  })
  return all.sort((a, b) => b.deliveries - a.deliveries).slice(0, maxPartitions)
}
