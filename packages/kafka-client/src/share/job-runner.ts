import { sleep } from '@vivarium/platform'
import type { Cluster } from '../cluster/cluster.ts'
import { logOf } from '../cluster/internals.ts'
import { Callbacks } from '../common/callbacks.ts'
import { diagnostics, traceProcess } from '../common/diagnostics.ts'
import { messageWithCauses, stackWithCauses } from '../common/error-text.ts'
import { asError, KafkaError, NonRetriableError } from '../common/errors.ts'
import { GroupEvents } from '../consumer/group-events.ts'
import { type Decoder, DecoderError } from '../formats/decoding.ts'
import type { DeadLetterQueue } from './dead-letter-queue.ts'
import { type HeldJob, type Job, retryDelayMs } from './job.ts'
import type { QueueHealth } from './queue-health.ts'

export type JobHandler = (job: Job<unknown, unknown>) => unknown

/** The treatment of jobs that fail. */
export interface FailurePolicy {
  /** Undefined for the default, which gives way to a busy partition. */
  readonly retryBackoffMs: number | undefined
  readonly deadLetters: DeadLetterQueue | null
}

const schemaRetryMs = 1_000

/** Makes single attempts with the jobs of a queue, and reports them. */
export class JobRunner {
  readonly events: GroupEvents
  readonly callbacks = new Callbacks()
  readonly #cluster: Cluster
  readonly #decoder: Decoder | null
  readonly #health: QueueHealth

  constructor(cluster: Cluster, groupId: string, decoder: Decoder | null, health: QueueHealth) {
    this.#health = health
    this.#cluster = cluster
    this.#decoder = decoder
    this.events = new GroupEvents(cluster, groupId)
  }

  /**
   * Calls the handler, and decides what becomes of the job. Returns whether the attempt has failed. Throws if
   * this worker can decode no job.
   */
  async attempt(
    job: HeldJob,
    handler: JobHandler,
    policy: FailurePolicy,
    stopping: AbortSignal,
  ): Promise<boolean> {
    const startMs = this.#cluster.clock.monotonicMs()
    let error: Error | null = null
    try {
      const writing = policy.deadLetters?.watch(job)
      if (writing) await writing
      const decoded = this.#decoder === null ? job : await this.decode(job, policy, stopping)
      if (decoded !== null && job.verdict === null) {
        const endCall = this.#health.callBegan(job)
        try {
          await this.#call(job, () => this.callbacks.run(() => handler(decoded)))
        } finally {
          endCall?.()
        }
      }
      job.finish()
    } catch (thrown) {
      if (isFatal(thrown)) {
        job.release()
        throw thrown
      }
      error = asError(thrown)
      this.fail(job, error, policy)
    }
    if (job.deadLetterWritten !== null) await job.deadLetterWritten
    this.report(job, startMs, error)
    return error !== null
  }

  #call(job: HeldJob, run: () => unknown): unknown {
    if (!diagnostics.process.hasSubscribers) return run()
    return traceProcess({ ...this.events.source, records: [job], failures: job.deliveries - 1, run })
  }

  /**
   * Decodes a job. While the schema registry is unavailable, waits instead of failing the job, because that is
   * not the job's fault. Returns null if the job is given up in the meantime, or the queue stops.
   */
  async decode(
    job: HeldJob,
    policy: FailurePolicy,
    stopping: AbortSignal,
  ): Promise<Job<unknown, unknown> | null> {
    if (this.#decoder === null) return job
    while (!job.isLost && job.verdict === null)
      try {
        await this.#decoder.prepare([job], this.#cluster.closing)
        return job.decodedAs(this.#decoder.decode(job))
      } catch (error) {
        // Without a dead-letter topic, the job is kept for a worker that has the right format.
        if (error instanceof NonRetriableError && policy.deadLetters === null)
          throw new KafkaError(error.message, { cause: error.cause })
        if (!(error instanceof DecoderError && error.isRetriable)) throw error
        if (this.#cluster.isClosed) break
        logOf(this.#cluster).retrying(error)
        await sleep(this.#cluster.clock, schemaRetryMs, stopping)
        if (stopping.aborted) break
      }
    job.release()
    return null
  }

  fail(job: HeldJob, error: Error, { retryBackoffMs, deadLetters }: FailurePolicy): void {
    const { topic, partition, offset, deliveries } = job
    const isFinal = error instanceof NonRetriableError || deadLetters?.isLastAttempt(job) === true
    const outcome = isFinal ? 'has failed for good' : 'has failed'
    this.events.warn(
      `attempt ${deliveries} with the job of ${topic}-${partition} at offset ${offset} ${outcome}: ${messageWithCauses(error)}`,
      error,
      deliveries === 1 ? stackWithCauses(error) : undefined,
    )
    if (isFinal) return job.reject(error)
    job.mayHurry = retryBackoffMs === undefined && !job.isRetained
    job.releaseAt(this.#cluster.clock.monotonicMs() + retryDelayMs(job, retryBackoffMs))
  }

  report(job: HeldJob, startMs: number, error: Error | null): void {
    this.events.consumed(job, 1)
    if (!diagnostics.job.hasSubscribers) return
    const { topic, partition, offset, deliveries, outcome } = job
    const durationMs = this.#cluster.clock.monotonicMs() - startMs
    diagnostics.job.publish({
      ...this.events.source,
      topic,
      partition,
      offset,
      deliveries,
      durationMs,
      outcome,
      error,
    })
  }
}

/** Whether an error shows that this worker would fail with every job. */
export function isFatal(error: unknown): boolean {
  return error instanceof DecoderError && !error.isRetriable
}
