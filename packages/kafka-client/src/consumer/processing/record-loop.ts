import type { Cluster } from '../../cluster/cluster.ts'
import { logOf } from '../../cluster/internals.ts'
import { diagnostics, traceProcess } from '../../common/diagnostics.ts'
import { asError, isRetriable, KafkaError } from '../../common/errors.ts'
import type { ReceivedRecord } from '../../common/records.ts'
import { defaultMaxPollIntervalMs } from '../consumer-options.ts'
import type { GroupReader } from '../group-reader.ts'
import type { Batch } from '../inbox.ts'
import type { Position } from '../progress/positions.ts'
import { DeadLetters } from './dead-letters.ts'
import { ExactlyOnce } from './exactly-once.ts'
import { Failures, type Prospect } from './failures.ts'
import type { BatchAttempt, ProcessingOptions } from './options.ts'
import { type Loop, RunningAttempt } from './running-attempt.ts'

export type Processor = (records: ReceivedRecord<unknown, unknown>[], attempt: BatchAttempt) => unknown

const pollMs = 1_000
const schemaRetryMs = 1_000
const stepMs = 50

/** Calls the program with a group's records, and handles order, progress, failures, and partitions that are given up. */
export class RecordLoop {
  readonly #cluster: Cluster
  readonly #reader: GroupReader
  readonly #process: Processor
  /** Whether the program gets single records instead of batches. */
  readonly #isSingle: boolean
  readonly #concurrency: number
  readonly #failures: Failures
  readonly #deadLetters: DeadLetters | null
  readonly #transactions: ExactlyOnce | null
  readonly #workers = new Set<Promise<void>>()
  readonly #view: Loop
  #onEnd: (() => void) | null = null
  #isStopping = false
  #isAbandoned = false
  readonly #abandoned = Promise.withResolvers<void>()
  #failure: Error | null = null

  constructor(
    cluster: Cluster,
    reader: GroupReader,
    process: Processor,
    isSingle: boolean,
    {
      concurrency = 10,
      retries = 5,
      retryPauseMs = 1_000,
      retryBackoffMs = retryPauseMs,
      deadLetters,
      exactlyOnce,
    }: ProcessingOptions,
  ) {
    this.#cluster = cluster
    this.#reader = reader
    this.#process = process
    this.#isSingle = isSingle
    this.#view = {
      reader,
      isTransactional: exactlyOnce !== undefined,
      mayGoOn: position => this.#mayGoOn(position),
    }
    this.#concurrency = concurrency
    this.#failures = new Failures(retries, retryBackoffMs)
    this.#deadLetters =
      deadLetters === undefined
        ? null
        : new DeadLetters(cluster, deadLetters, reader.options.groupId, exactlyOnce ?? null)
    this.#transactions =
      exactlyOnce === undefined
        ? null
        : new ExactlyOnce(cluster, reader, exactlyOnce, {
            committed: (position, next) => this.#failures.clear(position, next),
            timedOut: (records, error) => this.#count(records, error),
            fail: error => this.#fail(error),
          })
  }

  /** Resolves after `stop`. Rejects if an error ends the loop. All records processed until then are committed. */
  async run(): Promise<void> {
    this.#reader.watch.limit(this.#reader.options.maxPollIntervalMs ?? defaultMaxPollIntervalMs)
    try {
      await this.#transactions?.start()
      await this.#deadLetters?.start()
      while (!this.#isOver) {
        const free = this.#concurrency - this.#workers.size
        if (free <= 0) await this.#nextEnd()
        else for (const batch of await this.#reader.take(pollMs, free)) this.#start(batch)
      }
    } catch (error) {
      this.#fail(error as Error)
    }
    await Promise.race([Promise.all(this.#workers), this.#abandoned.promise])
    await this.#transactions?.end()
    this.#transactions?.detach()
    await this.#deadLetters?.close()
    if (this.#failure !== null) throw this.#failure
  }

  /** Waits for the program to finish its current records, then ends the loop. */
  stop(): void {
    this.#isStopping = true
    this.#transactions?.stop()
    this.#reader.interrupt()
    this.#onEnd?.()
  }

  /** After `stop`: aborts the signals of running handlers, and no longer waits for them. Their records do not count as processed. */
  abandon(): void {
    if (this.#workers.size === 0) return
    this.#isAbandoned = true
    this.#reader.events.warn(
      `close() has timed out with ${this.#workers.size} handlers running; their records will be processed again`,
    )
    this.#transactions?.abandon()
    this.#reader.abortWork()
    this.#abandoned.resolve()
  }

  get #isOver(): boolean {
    return this.#isStopping || this.#failure !== null
  }

  #fail(error: Error): void {
    this.#failure ??= error
    this.#reader.interrupt()
  }

  #start(batch: Batch): void {
    const worker = this.#work(batch)
      .catch(error => this.#fail(error))
      .finally(() => {
        this.#workers.delete(worker)
        this.#onEnd?.()
      })
    this.#workers.add(worker)
  }

  /** Resolves when a worker ends. */
  #nextEnd(): Promise<void> {
    return new Promise(resolve => {
      this.#onEnd = resolve
    })
  }

  /** Processes the records of one partition in order, until the partition is given up. */
  async #work({ position, records }: Batch): Promise<void> {
    const work = this.#reader.watch.begin([position])
    const end = position.next
    // Most records need no decoding, tracing or transaction, and go straight to the handler.
    const isPlain =
      this.#transactions === null &&
      this.#reader.options.decoder === null &&
      !diagnostics.process.hasSubscribers
    let next = position.done
    try {
      for (let i = 0; i < records.length; ) {
        this.#reader.watch.rest(work)
        const turn = this.#reader.timeSlicer.next()
        if (turn !== null) await turn
        const first = records[i]!
        const prospect = this.#failures.prospectOf(first)
        const part = this.#isSingle || prospect.isSingle ? [first] : i === 0 ? records : records.slice(i)
        const loading = prospect.error === null ? this.#reader.options.decoder?.prepare(part) : null
        const isLoaded = !loading || (await this.#load(loading, part, position))
        if (prospect.failures > 0) {
          if (prospect.error === null) await this.#backOff(prospect.backoffMs, position)
          // Commits the earlier records, so that they are not processed again if this one fails again.
          await this.#transactions?.end()
        }
        while (this.#transactions?.ending) await this.#transactions.ending
        if (!this.#mayGoOn(position)) return this.#reader.giveBack(position, next)
        if (!isLoaded) continue
        if (prospect.error !== null) this.#refuseHopeless(first)
        work.idleParts = 0
        const after = records[i + part.length]?.offset ?? end
        const attempt = new RunningAttempt(this.#view, position, after, prospect.failures, work)
        try {
          const running =
            isPlain && prospect.error === null
              ? this.#process(part, attempt)
              : this.#run(part, position, after, prospect, attempt)
          // Awaiting only promises saves a turn of the event loop for each record of a synchronous function.
          if (isThenable(running)) await running
        } catch (error) {
          if (this.#isAbandoned) return
          if (this.#transactions !== null || !attempt.isAborted) await this.#failed(part, prospect, error)
          continue
        }
        if (this.#isAbandoned) return
        if (this.#transactions === null) {
          if (attempt.isAborted) continue
          const { processedOffset } = attempt
          this.#reader.finish(position, processedOffset)
          this.#failures.clear(position, processedOffset)
          if (processedOffset < after) return this.#reader.giveBack(position, processedOffset)
        }
        // The dead letter has been reported, so the failure of a later record must not undo it.
        if (prospect.error !== null) await this.#transactions?.end()
        i += part.length
        next = after
      }
    } finally {
      this.#reader.watch.end(work)
    }
    if (this.#workers.size === 1) await this.#transactions?.end()
  }

  /** Waits for the schemas of records. Returns false if that has failed. */
  async #load(
    loading: Promise<unknown>,
    part: readonly ReceivedRecord[],
    position: Position,
  ): Promise<boolean> {
    try {
      await loading
      return true
    } catch (error) {
      if (!isRetriable(error)) this.#count(part, error as Error)
      else {
        // The registry is down, which says nothing about the records.
        logOf(this.#cluster).retrying(error as Error)
        await this.#backOff(schemaRetryMs, position)
      }
      return false
    }
  }

  /** Calls the program with records, or turns them into dead letters. */
  #run(
    part: ReceivedRecord[],
    position: Position,
    next: number,
    { error, failures }: Prospect,
    attempt: RunningAttempt,
  ): unknown {
    const work = () =>
      error === null ? this.#call(part, attempt) : this.#deadLetters!.add(part[0]!, error, failures)
    if (this.#transactions === null) return work()
    return this.#transactions.include(() => attempt.unlessAborted(work), part, position, next)
  }

  #call(records: ReceivedRecord[], attempt: BatchAttempt): unknown {
    const { options, events } = this.#reader
    const { decoder } = options
    const run = () =>
      this.#process(decoder === null ? records : records.map(record => decoder.decode(record)), attempt)
    return diagnostics.process.hasSubscribers
      ? traceProcess({ ...events.source, records, failures: attempt.failures, run })
      : run()
  }

  /** Handles an error. Throws it if there is no further attempt. */
  async #failed(part: readonly ReceivedRecord[], before: Prospect, thrown: unknown): Promise<void> {
    const error = asError(thrown)
    const isInnocent = this.#transactions !== null && !this.#transactions.isSpoiltBy(thrown)
    if (!isInnocent && before.error !== null) throw error
    if (!isInnocent) this.#count(part, error)
    await this.#transactions?.end()
    this.#refuseHopeless(part[0]!)
  }

  #count(records: readonly ReceivedRecord[], error: Error): void {
    const attempt = this.#failures.add(records, error)
    const { topic, partition, offset } = records[0]!
    const subject = records.length === 1 ? 'the record' : `${records.length} records`
    this.#reader.events.warn(
      `attempt ${attempt} with ${subject} of ${topic}-${partition} at offset ${offset} has failed: ${error.message}`,
      error,
    )
  }

  #refuseHopeless(record: ReceivedRecord): void {
    const { error, failures } = this.#failures.prospectOf(record)
    if (error === null || this.#deadLetters !== null) return
    const { topic, partition, offset } = record
    const times = failures === 1 ? '' : ` ${failures} times`
    throw new KafkaError(
      `processing the record of ${topic}-${partition} at offset ${offset} has failed${times}: ${error.message}`,
      { cause: error },
    )
  }

  #mayGoOn(position: Position): boolean {
    return position.state === 'owned' && !position.isPaused && !this.#isOver
  }

  /** Waits before a retry, unless the partition is given up or paused. */
  async #backOff(ms: number, position: Position): Promise<void> {
    for (let left = ms; left > 0 && this.#mayGoOn(position) && !this.#cluster.isClosed; left -= stepMs)
      await this.#cluster.pause(Math.min(left, stepMs))
  }
}

/** Query builders of databases are not promises, but start their query when they are awaited. */
function isThenable(value: unknown): boolean {
  return typeof (value as PromiseLike<unknown> | undefined)?.then === 'function'
}
