/**
 * Decides whether a share group works in a partition, and for which jobs it is expected to. Pure.
 *
 * A job that keeps failing holds the start offset back while all others are done. It must not make the queue
 * look stuck. But when a dependency of the workers is down, every job keeps failing, and the queue is stuck.
 *
 *     a job that keeps failing …                       is
 *     has been overtaken by a finished job             kept: the queue works, and JobKeepsFailing reports the job
 *     is the only failing one that has not             kept too, because one job does not show an outage
 *     is one of several that have not                  waiting, like any other unfinished job
 */
import { consumedCount, countJobs, type GroupPosition, lagIn } from '@vivarium/kafka-client/internal'

/** From this delivery on, the brokers treat a job as one that keeps failing. */
const keptDeliveries = 5

export interface QueueSample {
  unfinished: number
  /** The unfinished jobs that are not kept. */
  waiting: number
  /** The offset of the first of them. */
  firstWaiting: number
  /** Grows with each finished job; null if the brokers do not tell. */
  finished: number | null
}

/** `start` and `end` are those of the log. */
export function queueSample(position: GroupPosition, start: number, end: number): QueueSample {
  const { offset, queue } = position
  const unfinished = lagIn({ committed: offset, start, end, queue })
  if (queue?.jobs == null)
    return { unfinished, waiting: unfinished, firstWaiting: Math.max(offset, start), finished: null }
  const { ranges, workedEnd, logStart, end: jobsEnd } = queue.jobs
  const failing = ranges.filter(
    ({ deliveries, state }) => deliveries >= keptDeliveries && state !== 'archiving',
  )
  const isOutage = countJobs(failing, workedEnd, jobsEnd) > 1
  const kept = new Set(failing.filter(({ firstOffset }) => firstOffset < workedEnd || !isOutage))
  const others = ranges.filter(range => !kept.has(range) && range.lastOffset >= logStart)
  return {
    unfinished,
    waiting: countJobs(others, logStart, jobsEnd),
    firstWaiting: Math.max(others[0]?.firstOffset ?? end, logStart),
    finished: consumedCount(position),
  }
}

/** Notices that a share group has finished jobs in a partition, even if its start offset has not moved. */
export class FinishedJobs {
  #finished: number | null = null
  #end: number | null = null
  /** The group had finished at most this many jobs when it last made progress. */
  #ceiling = Number.POSITIVE_INFINITY

  /** Returns whether the group has finished a job. `end` was read after the sample. */
  add({ unfinished, finished }: QueueSample, end: number): boolean {
    // Without `finished`, that number lies between the earlier and the later log end offset, minus the
    // unfinished jobs. Comparing one estimate with the next would take a producer's writes for progress.
    const hasGrown =
      finished !== null && this.#finished !== null
        ? finished !== this.#finished
        : (this.#end ?? 0) - unfinished > this.#ceiling
    this.#ceiling = Math.min(hasGrown ? Number.POSITIVE_INFINITY : this.#ceiling, end - unfinished)
    this.#finished = finished
    this.#end = end
    return hasGrown
  }
}
