import { failingJobs, unknownJobs } from '@vivarium/jobs/internal'
import type { Cluster } from '@vivarium/kafka-client'
import { countJobs, type GroupPosition, unfinishedJobs } from '@vivarium/kafka-client/internal'
import { getOrInsert } from '@vivarium/platform/internal/base'
import type { QueueView } from '../../api/groups.ts'

const maxFailingJobs = 100

export function queueView(cluster: Cluster, positions: readonly GroupPosition[]): QueueView {
  const failing = failingJobs(positions)
  const unknown = unknownJobs(cluster, positions)
  return {
    oldest: positions.flatMap(position => unfinishedJobs(position).next().value ?? []),
    failing: failing.slice(0, maxFailingJobs),
    failingCount: failing.length,
    attempts: unknown === null ? attemptsIn(positions) : null,
    unknown,
  }
}

function attemptsIn(positions: readonly GroupPosition[]): QueueView['attempts'] {
  const attempts = new Map<number, { attempt: number; held: number; released: number }>()
  for (const { ranges, logStart, end } of positions.flatMap(({ queue }) => queue?.jobs ?? []))
    for (const range of ranges) {
      const { deliveries: attempt, state } = range
      if (attempt === 0) continue
      const counts = getOrInsert(attempts, attempt, () => ({ attempt, held: 0, released: 0 }))
      counts[state === 'held' ? 'held' : 'released'] += countJobs([range], logStart, end)
    }
  return [...attempts.values()]
}
