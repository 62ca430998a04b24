/**
 * Keeps a poison job, which crashes every worker that runs it, from using up the deliveries of other jobs.
 *
 * In a share group (KIP-932), a job may be dropped after a limited number of deliveries. A crash costs one
 * delivery for every job that the worker had acquired, whether or not the job had started. Releasing a job
 * costs a delivery too. Harmless jobs that are fetched together with a poison job would therefore be dropped
 * with it. A worker defends them in two ways:
 * - Probing. Brokers redeliver the jobs of a crashed worker first. A new member therefore fetches one job at
 *   a time, until it sees no more unexplained redeliveries.
 * - Quarantine. A busy member can still receive redelivered jobs in a batch. Jobs on their last three
 *   deliveries become suspects, and run one at a time. Their order is reversed on each delivery, so every
 *   harmless job runs before the poison job in one of two consecutive deliveries.
 *
 * Invariants:
 * - The worker acquires no new jobs while a suspect is waiting or is running in isolation.
 * - A suspect starts only after the brokers have confirmed earlier acknowledgements, or after a short
 *   timeout. Otherwise a crash would also redeliver jobs that have finished.
 * - A redelivery that follows a handler failure on this worker never counts as a sign of a crash.
 */

import { keepNewest } from '@vivarium/platform/internal/base'
import { defaultDeliveryLimit } from './delivery-limit.ts'
import type { HeldJob } from './job.ts'

const maxRemembered = 10_000
/**
 * How long a suspected poison job runs alone before other jobs may start. This limit applies only if the job
 * has at least two deliveries left.
 */
const maxIsolationMs = 30_000
/**
 * How long to wait for the brokers to confirm earlier acknowledgements before a suspected job starts. The
 * wait is limited so that one offline partition cannot block all other partitions.
 */
const confirmationMs = 2_000

/** Decides how many jobs a worker may fetch, and when each suspected poison job may start. */
export class Quarantine {
  deliveryLimit = defaultDeliveryLimit
  readonly #expectedRedeliveries = new Set<string>()
  /** Suspected poison jobs that have not started yet, in the order in which they will run. */
  readonly #waiting: HeldJob[] = []
  #running: HeldJob | null = null
  /**
   * When to stop waiting and start the next suspected poison job anyway. The worker waits either for the
   * previous suspected job to finish, or for the brokers to confirm acknowledgements.
   */
  #untilMs = Number.POSITIVE_INFINITY
  /**
   * The number of partitions that must still be checked for redelivered jobs, which may have crashed another
   * worker. While this number is positive, the worker fetches only one job at a time.
   */
  #probesLeft = 0

  /**
   * Records that the handler failed for this job, so that the job's next delivery is not mistaken for a sign
   * of a crashed worker.
   */
  failed(job: HeldJob): void {
    this.#expectedRedeliveries.add(keyOf(job, job.deliveries + 1))
    keepNewest(this.#expectedRedeliveries, maxRemembered)
  }

  /**
   * Makes the worker fetch one job at a time, until it has fetched from the given number of partitions
   * without finding a redelivered job.
   */
  probe(partitions: number): void {
    this.#probesLeft = partitions
  }

  /**
   * Quarantines the suspected poison jobs in a fetch response, and returns the remaining jobs.
   * - `count` is the number of jobs that the fetch requested.
   * - `asked` is the number of partitions in the fetch, and `all` is the number of assigned partitions.
   * - `isOutage` is true if this worker's handlers keep failing. Redeliveries then probably result from the
   *   same failures on other workers, not from crashes.
   */
  admit(
    jobs: readonly HeldJob[],
    { count, asked, all, isOutage }: { count: number; asked: number; all: number; isOutage: boolean },
  ): readonly HeldJob[] {
    const unexplainedRedeliveries = jobs.filter(
      job => job.deliveries > 1 && !this.#expectedRedeliveries.delete(keyOf(job, job.deliveries)),
    )
    const minDeliveries = this.deliveryLimit - (isOutage ? 0 : 2)
    const suspects = new Set(unexplainedRedeliveries.filter(({ deliveries }) => deliveries >= minDeliveries))
    if (suspects.size > 0 || (count === 1 && unexplainedRedeliveries.length > 0)) this.probe(all)
    else if (count > 0) this.#probesLeft -= jobs.length > 0 ? 1 : asked
    if (suspects.size === 0) return jobs
    this.#waiting.push(...suspects)
    this.#waiting.sort(inRunOrder)
    return jobs.filter(job => !suspects.has(job))
  }

  /**
   * Returns the next suspected job if it may start now, and null otherwise. `isConfirmed` is true if no fetch
   * is in flight and the brokers have confirmed all acknowledgements, so that a crash would not cause
   * finished jobs to be redelivered.
   */
  next(
    nowMs: number,
    { isConfirmed, hasWorker }: { isConfirmed: boolean; hasWorker: boolean },
  ): HeldJob | null {
    const running = this.#running
    if (running !== null && running.verdict === null && !running.isLost && nowMs < this.#untilMs) return null
    while (this.#waiting[0]?.isLost) this.#waiting.shift()!.release()
    const isWanted = hasWorker && this.#waiting.length > 0
    if (running !== null || !isWanted) this.#untilMs = Number.POSITIVE_INFINITY
    this.#running = null
    if (!isWanted) return null
    this.#untilMs = Math.min(this.#untilMs, nowMs + confirmationMs)
    if (!isConfirmed && nowMs < this.#untilMs) return null
    const job = this.#waiting.shift()!
    this.#running = job
    this.#untilMs =
      job.deliveries < this.deliveryLimit - 1 ? nowMs + maxIsolationMs : Number.POSITIVE_INFINITY
    return job
  }

  /**
   * The time at which the caller must call `next` again, because a suspected poison job may then start;
   * Infinity if there is no deadline.
   */
  get dueMs(): number {
    return this.#untilMs
  }

  /**
   * Returns the maximum number of jobs to fetch now. `asked` is the number of jobs that in-flight fetches
   * have already requested.
   */
  allowance(asked: number): number {
    if (this.#running !== null || this.#waiting.length > 0) return 0
    return this.#probesLeft > 0 ? Math.max(0, 1 - asked) : Number.POSITIVE_INFINITY
  }

  /** Releases all quarantined jobs that have not started, so that the brokers can redeliver them. */
  releaseAll(): void {
    for (const job of this.#waiting.splice(0)) job.release()
  }
}

/**
 * Sorts suspected jobs by ascending delivery count. The poison job was involved in every crash, so jobs with
 * fewer deliveries are more likely to be harmless.
 */
function inRunOrder(a: HeldJob, b: HeldJob): number {
  const byTopic = Number(a.topic > b.topic) - Number(a.topic < b.topic)
  const ascending = byTopic || a.partition - b.partition || a.offset - b.offset
  return a.deliveries - b.deliveries || (a.deliveries % 2 === 1 ? ascending : -ascending)
}

function keyOf({ topic, partition, offset }: HeldJob, delivery: number): string {
  return `${topic} ${partition} ${offset} ${delivery}`
}
