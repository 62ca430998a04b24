import { logOf } from '../../cluster/internals.ts'
import { diagnostics, traceProcess } from '../../common/diagnostics.ts'
import { asError, isRetriable } from '../../common/errors.ts'
import type { ReceivedRecord } from '../../common/records.ts'
import { defaultMaxPollIntervalMs } from '../consumer-options.ts'
import type { ConsumerContext } from '../context.ts'
import type { Fetcher } from '../fetcher.ts'
import type { Batch } from '../inbox.ts'
import type { Work } from '../poll-watchdog.ts'
import type { OffsetCommits } from '../progress/offset-commits.ts'
import { abortWork, type Position } from '../progress/positions.ts'
import { DeadLetters } from './dead-letters.ts'
import { ExactlyOnce } from './exactly-once.ts'
import { Failures } from './failures.ts'
import type { BatchAttempt, ProcessingOptions } from './options.ts'
import { type AttemptStep, PartitionTask, type TaskPolicy } from './partition-task.ts'
import { type Loop, RunningAttempt } from './running-attempt.ts'

export type Processor = (records: ReceivedRecord<unknown, unknown>[], attempt: BatchAttempt) => unknown

const pollMs = 1_000
const schemaRetryMs = 1_000

/**
 * Passes a consumer's records to the application's handler. For each fetched batch, a `PartitionTask` decides
 * what to do next, such as calling the handler, backing off or writing a dead letter, and this class performs
 * that step.
 */
export class RecordLoop {
  readonly #context: ConsumerContext
  readonly #fetcher: Fetcher
  readonly #process: Processor
  readonly #concurrency: number
  readonly #policy: TaskPolicy
  readonly #deadLetters: DeadLetters | null = null
  readonly #transactions: ExactlyOnce | null = null
  readonly #view: Loop
  #runningTasks = 0
  #isStopping = false
  #isAbandoned = false
  #failure: Error | null = null

  constructor(
    context: ConsumerContext,
    fetcher: Fetcher,
    commits: OffsetCommits,
    process: Processor,
    options: ProcessingOptions & Pick<TaskPolicy, 'isSingle'>,
  ) {
    const { concurrency = 10, retries = 5, deadLetters, exactlyOnce = null, isSingle } = options
    const failures = new Failures(retries, options.retryBackoffMs ?? options.retryPauseMs ?? 1_000)
    this.#context = context
    this.#fetcher = fetcher
    this.#process = process
    this.#concurrency = concurrency
    this.#policy = { failures, isSingle, hasDeadLetterQueue: deadLetters !== undefined }
    this.#view = {
      watchdog: context.watchdog,
      timeSlicer: context.timeSlicer,
      isTransactional: exactlyOnce !== null,
      isActive: position => this.#isActive(position),
      endOffsetOf: position => fetcher.endOffsetOf(position),
    }
    if (deadLetters !== undefined)
      this.#deadLetters = new DeadLetters(context.cluster, deadLetters, context.options.groupId, exactlyOnce)
    if (exactlyOnce !== null)
      this.#transactions = new ExactlyOnce(context, fetcher, commits, exactlyOnce, {
        committed: (position, next) => failures.clear(position, next),
        timedOut: (records, error) => this.#countFailure(records, error),
        fail: error => this.#fail(error),
      })
  }

  /**
   * Resolves after `stop`. Rejects if an error ends the loop. All records processed until then are committed.
   */
  async run(): Promise<void> {
    const { options, watchdog, changes } = this.#context
    watchdog.limit(options.maxPollIntervalMs ?? defaultMaxPollIntervalMs)
    try {
      await this.#transactions?.start()
      await this.#deadLetters?.start()
      while (!this.#isOver) {
        const free = this.#concurrency - this.#runningTasks
        if (free <= 0) await changes.until(() => this.#isOver || this.#runningTasks < this.#concurrency)
        else for (const batch of await this.#fetcher.take(pollMs, free)) void this.#runTask(batch)
      }
    } catch (error) {
      this.#fail(error as Error)
    }
    await changes.until(() => this.#runningTasks === 0 || this.#isAbandoned)
    await this.#transactions?.end()
    this.#transactions?.detach()
    await this.#deadLetters?.close()
    if (this.#failure !== null) throw this.#failure
  }

  /** Waits for the program to finish its current records, then ends the loop. */
  stop(): void {
    this.#isStopping = true
    this.#transactions?.stop()
    this.#fetcher.interrupt()
  }

  /**
   * After `stop`: aborts the signals of running handlers, and no longer waits for them. Their records do not
   * count as processed.
   */
  abandon(): void {
    if (this.#runningTasks === 0) return
    this.#isAbandoned = true
    this.#context.events.warn(
      `close() has timed out with ${this.#runningTasks} handlers running; their records will be processed again`,
    )
    this.#transactions?.abandon()
    this.#context.positions.all.forEach(abortWork)
    this.#context.changes.notify()
  }

  get #isOver(): boolean {
    return this.#isStopping || this.#failure !== null
  }

  #fail(error: Error): void {
    this.#failure ??= error
    this.#fetcher.interrupt()
  }

  async #runTask(batch: Batch): Promise<void> {
    const { watchdog, changes } = this.#context
    const work = watchdog.begin([batch.position])
    this.#runningTasks++
    try {
      const isDone = await this.#runSteps(batch, work).finally(() => watchdog.end(work))
      if (isDone && this.#runningTasks === 1) await this.#transactions?.end()
    } catch (error) {
      this.#fail(error as Error)
    }
    this.#runningTasks--
    changes.notify()
  }

  /**
   * Processes a batch, and resolves to true if all its records were processed. A handler's result is awaited
   * only if it is a promise, which saves one microtask per record for synchronous handlers.
   */
  async #runSteps({ position, records }: Batch, work: Work): Promise<boolean> {
    const { watchdog, timeSlicer, options } = this.#context
    const task = new PartitionTask(this.#policy, records, position.done, position.next)
    let hasSchemas = false
    while (!task.isDone && !this.#isAbandoned) {
      watchdog.rest(work)
      const turn = timeSlicer.next()
      if (turn !== null) await turn
      while (this.#transactions?.ending) await this.#transactions.ending
      const step = task.next(this.#isActive(position))
      if (step.type === 'fail') throw step.error
      if (step.type === 'release') {
        this.#fetcher.giveBack(position, step.offset)
        break
      }
      const loading = step.type === 'run' && !hasSchemas ? options.decoder?.prepare(step.records) : null
      hasSchemas = false
      if (step.type === 'retry') {
        await this.#backOff(step.backoffMs, position)
        // Commits the earlier records, so that they are not processed again if this one fails again.
        await this.#transactions?.end()
      } else if (loading) hasSchemas = await this.#loadSchemas(loading, step.records, position)
      else {
        const attempt = new RunningAttempt(this.#view, position, step.nextOffset, step.failures, work)
        try {
          const running = this.#attempt(step, position, attempt)
          if (isThenable(running)) await running
          this.#succeeded(task, step, position, attempt)
        } catch (error) {
          await this.#failed(task, step, attempt, error)
        }
      }
    }
    return task.isDone
  }

  /** Waits until the schemas of the records have been loaded. Returns false if loading fails. */
  async #loadSchemas(loading: Promise<unknown>, records: ReceivedRecord[], position: Position) {
    try {
      await loading
      return true
    } catch (error) {
      if (!isRetriable(error)) this.#countFailure(records, error as Error)
      else {
        // The registry is down, which says nothing about the records.
        logOf(this.#context.cluster).retrying(error as Error)
        await this.#backOff(schemaRetryMs, position)
      }
      return false
    }
  }

  #attempt(step: AttemptStep, position: Position, attempt: RunningAttempt): unknown {
    if (this.#transactions === null) return this.#call(step, attempt)
    const work = () => attempt.unlessAborted(() => this.#call(step, attempt))
    return this.#transactions.include(work, step.records, position, step.nextOffset)
  }

  /** Calls the handler with records, or writes a dead letter. */
  #call(step: AttemptStep, attempt: BatchAttempt): unknown {
    const { records, failures } = step
    if (step.type === 'dead-letter') return this.#deadLetters!.add(records[0]!, step.error, failures)
    if (!diagnostics.process.hasSubscribers) return this.#process(this.#decode(records), attempt)
    const run = () => this.#process(this.#decode(records), attempt)
    return traceProcess({ ...this.#context.events.source, records, failures, run })
  }

  #decode(records: ReceivedRecord[]): ReceivedRecord<unknown, unknown>[] {
    const { decoder } = this.#context.options
    return decoder === null ? records : records.map(record => decoder.decode(record))
  }

  #succeeded(task: PartitionTask, step: AttemptStep, position: Position, attempt: RunningAttempt): void {
    if (this.#isDiscarded(attempt)) return
    task.succeeded(step, attempt.processedOffset)
    if (this.#transactions === null) {
      this.#fetcher.finish(position, attempt.processedOffset)
      this.#policy.failures.clear(position, attempt.processedOffset)
    }
    // The dead letter has been reported, so the failure of a later record must not undo it.
    else if (step.type === 'dead-letter') void this.#transactions.end()
  }

  /** Handles a failed attempt to process records. Throws if a dead letter cannot be written. */
  async #failed(task: PartitionTask, step: AttemptStep, attempt: RunningAttempt, thrown: unknown) {
    if (this.#isDiscarded(attempt)) return
    task.failed()
    if (this.#transactions?.isCauseOfAbort(thrown) ?? true) {
      if (step.type === 'dead-letter') throw asError(thrown)
      this.#countFailure(step.records, asError(thrown))
    }
    await this.#transactions?.end()
  }

  /**
   * Whether a handler call counts as neither a success nor a failure. That is the case if the consumer has
   * stopped waiting for its handlers (see `abandon`), or if the call's signal was aborted. With transactions,
   * an aborted call counts as a failure instead.
   */
  #isDiscarded(attempt: RunningAttempt): boolean {
    return this.#isAbandoned || (this.#transactions === null && attempt.isAborted)
  }

  #countFailure(records: readonly ReceivedRecord[], error: Error): void {
    const attempt = this.#policy.failures.add(records, error)
    const { topic, partition, offset } = records[0]!
    const subject = records.length === 1 ? 'the record' : `${records.length} records`
    this.#context.events.warn(
      `attempt ${attempt} with ${subject} of ${topic}-${partition} at offset ${offset} has failed: ${error.message}`,
      error,
    )
  }

  #isActive(position: Position): boolean {
    return position.state === 'owned' && !position.isPaused && !this.#isOver
  }

  /** Waits before a retry, unless the partition is given up or paused. */
  async #backOff(ms: number, position: Position): Promise<void> {
    const { cluster, changes } = this.#context
    if (ms > 0) await changes.until(() => !this.#isActive(position) || cluster.isClosed, ms)
  }
}

/** Query builders of databases are not promises, but start their query when they are awaited. */
function isThenable(value: unknown): boolean {
  return typeof (value as PromiseLike<unknown> | undefined)?.then === 'function'
}
