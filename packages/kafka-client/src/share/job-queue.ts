import { AsyncLocalStorage } from 'node:async_hooks'
import type { Cluster } from '../cluster/cluster.ts'
import { logOf } from '../cluster/internals.ts'
import { checkNumbers, checkReader } from '../common/checks.ts'
import { diagnostics } from '../common/diagnostics.ts'
import { KafkaError } from '../common/errors.ts'
import { TimeSlicer } from '../common/time-slicer.ts'
import { DeadLetterQueue } from './dead-letter-queue.ts'
import type { HeldJob, Job } from './job.ts'
import { type JobQueueOptions, JobSource } from './job-source.ts'

export interface JobOptions {
  /** Most jobs to work on at the same time. Default: 10. */
  concurrency?: number
  /**
   * The pause before a failed job is given out again. Each further pause of the same job is twice as long, up to a minute. Default: 1
   * second.
   */
  retryPauseMs?: number
  /**
   * A topic for jobs that are rejected or fail in their last attempt, with the reason in headers. The brokers'
   * `group.share.delivery.count.limit` says how many attempts there are.
   */
  deadLetters?: string
}

const longestPauseMs = 60_000

/** The loop from which the program's function is called. */
const calling = new AsyncLocalStorage<JobQueue>()

/**
 * Shares the records of topics with other programs, as jobs: each is given to one free worker at a time, whatever its partition, until
 * one accepts it. Failed jobs are given out again, as often as the brokers' `group.share.delivery.count.limit` (5) allows.
 *
 * A program takes part while one of its loops runs. Its jobs stay locked for it as long as it works on them.
 *
 * Needs Kafka 4.2 or newer, where queues are called share groups (KIP-932).
 */
export class JobQueue implements AsyncDisposable {
  readonly #cluster: Cluster
  readonly #options: JobQueueOptions
  readonly #timeSlicer: TimeSlicer
  #source: JobSource | null = null
  /** Number of loops that use the source. */
  #loops = 0
  readonly #running = new Set<Promise<void>>()
  #isClosed = false

  constructor(cluster: Cluster, options: JobQueueOptions) {
    checkReader(options)
    this.#cluster = cluster
    this.#options = options
    this.#timeSlicer = new TimeSlicer(cluster.clock)
  }

  /**
   * Calls a function for each job, until `close`. A job is accepted when the function returns or its promise resolves, and given out
   * again, to any worker, when it fails.
   */
  async eachJob(process: (job: Job) => unknown, options: JobOptions = {}): Promise<void> {
    const { concurrency = 10, deadLetters } = options
    if (!Number.isInteger(concurrency) || concurrency < 1)
      throw new RangeError(
        `concurrency is ${concurrency}: give the number of jobs to work on at the same time`,
      )
    checkNumbers(options, { retryPauseMs: 0 })
    const running = calling.run(this, async () => {
      const deadLetterQueue =
        deadLetters === undefined
          ? null
          : await DeadLetterQueue.open(this.#cluster, this.#options.groupId, deadLetters)
      const source = this.#enter()
      try {
        const workers = Array.from({ length: concurrency }, () =>
          this.#work(source, process, options, deadLetterQueue),
        )
        const results = await Promise.allSettled(workers)
        for (const result of results) if (result.status === 'rejected') throw result.reason
      } finally {
        await this.#exit(source)
        await deadLetterQueue?.close()
      }
    })
    this.#running.add(running)
    try {
      await running
    } finally {
      this.#running.delete(running)
    }
  }

  async #work(
    source: JobSource,
    process: (job: Job) => unknown,
    { retryPauseMs = 1_000 }: JobOptions,
    deadLetterQueue: DeadLetterQueue | null,
  ): Promise<void> {
    for (let job = await source.next(); job !== null; job = await source.next()) {
      const turn = this.#timeSlicer.next()
      if (turn !== null) await turn
      const startMs = this.#cluster.clock.monotonicMs()
      let error: Error | null = null
      deadLetterQueue?.watch(job)
      try {
        await process(job)
        job.accept()
      } catch (thrown) {
        error = thrown instanceof Error ? thrown : new Error(`${thrown}`)
        if (deadLetterQueue?.isLastAttempt(job) === true) job.reject(error)
        this.#failed(job, error, retryPauseMs)
      }
      await job.buried
      source.finished()
      this.#tell(job, startMs, error)
    }
  }

  #failed(job: HeldJob, error: Error, retryPauseMs: number): void {
    const { topic, partition, offset, deliveries } = job
    const place = `${topic}-${partition} at offset ${offset}`
    const problem = `attempt ${deliveries} with the job of ${place} has failed: ${error.message}`
    logOf(this.#cluster).warn(new KafkaError(problem, { cause: error }))
    const pauseMs = Math.min(retryPauseMs * 2 ** (deliveries - 1), longestPauseMs)
    job.releaseAt(this.#cluster.clock.monotonicMs() + pauseMs)
  }

  /** Informs subscribers of an attempt. */
  #tell(job: HeldJob, startMs: number, error: Error | null): void {
    if (!diagnostics.job.hasSubscribers) return
    const { topic, partition, offset, deliveries, outcome } = job
    const durationMs = this.#cluster.clock.monotonicMs() - startMs
    const { clientId } = this.#cluster
    const { groupId } = this.#options
    diagnostics.job.publish({
      clientId,
      groupId,
      topic,
      partition,
      offset,
      deliveries,
      durationMs,
      outcome,
      error,
    })
  }

  /**
   * Gives out one job after another. Asking for the next one accepts the last, unless the loop has called its `release` or `reject`.
   * When an error, `break` or `return` ends the loop, its last job is released. Several loops at the same time are several workers.
   */
  async *[Symbol.asyncIterator](): AsyncGenerator<Job, void, void> {
    const source = this.#enter()
    let job: HeldJob | null = null
    let startMs = 0
    try {
      for (job = await source.next(); job !== null; job = await source.next()) {
        await this.#timeSlicer.next()
        startMs = this.#cluster.clock.monotonicMs()
        yield job
        job.accept()
        source.finished()
        this.#tell(job, startMs, null)
      }
    } finally {
      if (job !== null) {
        job.release()
        this.#tell(job, startMs, null)
      }
      await this.#exit(source)
    }
  }

  #enter(): JobSource {
    if (this.#isClosed) throw new KafkaError('this queue is closed')
    this.#source ??= new JobSource(this.#cluster, this.#options)
    this.#loops++
    return this.#source
  }

  async #exit(source: JobSource): Promise<void> {
    this.#loops--
    if (this.#loops > 0) return
    this.#source = null
    await source.end()
  }

  /**
   * Gives out no more jobs, and waits until the function of `eachJob` has finished its current ones. Loops with `for await` end after
   * their current job; when they have ended, the brokers know its outcome.
   */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#source?.stop()
    // The function may close the queue, too, but must not wait for its own end. The caller of `eachJob` gets its error.
    if (calling.getStore() !== this) await Promise.allSettled(this.#running)
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
