/**
 * The state of a share group in one partition, and the figures that follow from it. Pure.
 *
 * A share group finishes its jobs in any order, so no single offset describes its progress:
 *
 *     offset    7         8 … 2999     3000      3001 … 3999
 *               failing   finished     held      never delivered
 *               start                  workedEnd              end
 *
 * Kafka's own requests tell only the start offset and the number of unfinished jobs. Vivarium's brokers also
 * tell which jobs these are. Offsets that the group has not reached count as jobs, even if they hold a
 * transaction marker.
 */
import type { PartitionOffset } from '../common/records.ts'

/** A job that is delivered again has failed, or has lost its worker. */
export const failingDeliveries = 2

/** Consecutive unfinished jobs that have been delivered equally often. */
export interface JobRange {
  firstOffset: number
  lastOffset: number
  deliveries: number
  /** `archiving` jobs wait for the group's dead-letter topic. */
  state: 'available' | 'held' | 'archiving'
}

export interface QueueJobs {
  logStart: number
  end: number
  /** The workers have finished no job from this offset on. */
  workedEnd: number
  hasDeliveryLimit: boolean
  /** In offset order. They begin before `logStart` if retention has deleted unfinished jobs. */
  ranges: readonly JobRange[]
}

export interface QueueState {
  /** The number of unfinished jobs; null if the brokers do not know it, as before Kafka 4.2. */
  unfinished: number | null
  /** Null if the partition's leader does not tell. */
  jobs: QueueJobs | null
}

/** A committed offset, or else the start offset of a share group together with its `queue`. */
export interface GroupPosition extends PartitionOffset {
  queue?: QueueState
}

export interface UnfinishedJob extends PartitionOffset, Pick<JobRange, 'state'> {
  deliveries: number
}

/** Counts the jobs of `ranges` from the offset `from` up to the offset `to`, which is exclusive. */
export function countJobs(ranges: readonly JobRange[], from: number, to: number): number {
  let count = 0
  for (const { firstOffset, lastOffset } of ranges)
    count += Math.max(0, Math.min(lastOffset + 1, to) - Math.max(firstOffset, from))
  return count
}

/** Yields the unfinished jobs that are still in the log and have had this many deliveries, the oldest first. */
export function* unfinishedJobs(
  { topic, partition, queue }: GroupPosition,
  minDeliveries = 0,
): Generator<UnfinishedJob, undefined> {
  const { ranges = [], logStart = 0 } = queue?.jobs ?? {}
  for (const { firstOffset, lastOffset, deliveries, state } of ranges)
    if (deliveries >= minDeliveries)
      for (let offset = Math.max(firstOffset, logStart); offset <= lastOffset; offset++)
        yield { topic, partition, offset, deliveries, state }
}

/**
 * Returns a number that grows with each record that a group consumes. For a share group on Apache's brokers,
 * it grows only when the start offset does.
 */
export function consumedCount({ offset, queue }: GroupPosition): number {
  const jobs = queue?.jobs
  return jobs == null ? offset : jobs.workedEnd - countJobs(jobs.ranges, 0, jobs.workedEnd)
}
