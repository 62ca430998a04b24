import type { Cluster } from '../../cluster/cluster.ts'
import { KafkaError } from '../../common/errors.ts'
import type { ReceivedRecord } from '../../common/records.ts'
import type { TransactionalProducer } from '../../producer/transactional-producer.ts'
import type { GroupReader } from '../group-reader.ts'
import type { Batch } from '../inbox.ts'
import type { Position } from '../progress/positions.ts'
import { DeadLetters } from './dead-letters.ts'
import { ExactlyOnce } from './exactly-once.ts'
import { Failures, type Prospect } from './failures.ts'

export interface ProcessingOptions {
  /** Most partitions that are processed at the same time. Records of one partition are always processed in order. Default: 10. */
  concurrency?: number
  /** Number of repetitions after the processing of records has failed. Default: 5. */
  retries?: number
  /** The pause before the first repetition. Each further pause is twice as long, up to a minute. Default: 1 second. */
  retryPauseMs?: number
  /**
   * A topic for records that cannot be processed, with the reason in headers. Without it, the error ends the loop, and the
   * group continues with that record later.
   */
  deadLetters?: string
  /**
   * Processes each record exactly once: the records that the program sends with this producer, and the offsets of the processed
   * ones, are committed together or not at all.
   */
  exactlyOnce?: TransactionalProducer
}

/** Additional facts about an attempt to process records. */
export interface Attempt {
  /** Aborted when the partition may have another owner, because the work took too long. */
  readonly signal: AbortSignal
  /** Number of earlier failures with these records. */
  readonly failures: number
}

export type Processor = (records: ReceivedRecord[], attempt: Attempt) => unknown

const pollMs = 1_000
const maxPollIntervalMs = 300_000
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
  #onEnd: (() => void) | null = null
  #isStopping = false
  #failure: Error | null = null

  constructor(
    cluster: Cluster,
    reader: GroupReader,
    process: Processor,
    isSingle: boolean,
    { concurrency = 10, retries = 5, retryPauseMs = 1_000, deadLetters, exactlyOnce }: ProcessingOptions,
  ) {
    this.#cluster = cluster
    this.#reader = reader
    this.#process = process
    this.#isSingle = isSingle
    this.#concurrency = concurrency
    this.#failures = new Failures(retries, retryPauseMs)
    this.#deadLetters =
      deadLetters === undefined
        ? null
        : new DeadLetters(cluster, deadLetters, reader.options.groupId, exactlyOnce ?? null)
    this.#transactions =
      exactlyOnce === undefined
        ? null
        : new ExactlyOnce(cluster, reader, exactlyOnce, error => this.#fail(error))
  }

  /** Resolves after `stop`. Rejects if an error ends the loop. All records processed until then are committed. */
  async run(): Promise<void> {
    this.#reader.watch.limit(this.#reader.options.maxPollIntervalMs ?? maxPollIntervalMs)
    await this.#transactions?.start()
    await this.#deadLetters?.start()
    try {
      while (!this.#isOver) {
        const free = this.#concurrency - this.#workers.size
        if (free <= 0) await this.#nextEnd()
        else for (const batch of await this.#reader.take(pollMs, free)) this.#start(batch)
      }
    } catch (error) {
      this.#fail(error as Error)
    }
    await Promise.all(this.#workers)
    await this.#transactions?.end()
    await this.#deadLetters?.close()
    if (this.#failure !== null) throw this.#failure
  }

  /** Waits for the program to finish its current records, then ends the loop. */
  stop(): void {
    this.#isStopping = true
    this.#transactions?.stop()
    this.#reader.interrupt()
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
    let next = position.done
    try {
      for (let i = 0; i < records.length; ) {
        this.#reader.watch.rest(work)
        const turn = this.#reader.timeSlicer.next()
        if (turn !== null) await turn
        const first = records[i]!
        const prospect = this.#failures.prospectOf(first)
        if (prospect.failures > 0) {
          if (prospect.error === null) await this.#pause(prospect.pauseMs, position)
          // Commits the earlier records, so that they are not processed again if this one fails again.
          await this.#transactions?.end()
        }
        while (this.#transactions?.ending) await this.#transactions.ending
        if (!this.#mayGoOn(position)) return this.#reader.giveBack(position, next)
        const part = this.#isSingle || prospect.isSingle ? [first] : i === 0 ? records : records.slice(i)
        work.idleParts = 0
        const after = records[i + part.length]?.offset ?? end
        try {
          const running = this.#run(part, position, after, prospect)
          // Awaiting only promises saves a turn of the event loop for each record of a synchronous function.
          if (isThenable(running)) await running
        } catch (error) {
          await this.#failed(part, prospect, error)
          continue
        }
        if (this.#transactions === null) this.#reader.finish(position, after)
        i += part.length
        next = after
        this.#failures.clear(position, next)
      }
    } finally {
      this.#reader.watch.end(work)
    }
    if (this.#workers.size === 1) await this.#transactions?.end()
  }

  /** Calls the program with records, or turns them into dead letters. */
  #run(part: ReceivedRecord[], position: Position, next: number, { error, failures }: Prospect): unknown {
    const work = () =>
      error !== null
        ? this.#deadLetters!.add(part[0]!, error, failures)
        : this.#process(part, new RunningAttempt(this.#reader, position, failures))
    return this.#transactions === null ? work() : this.#transactions.include(work, position, next)
  }

  /** Handles an error. Throws it if there is no further attempt. */
  async #failed(part: readonly ReceivedRecord[], before: Prospect, thrown: unknown): Promise<void> {
    const error = thrown instanceof Error ? thrown : new Error(`${thrown}`)
    const isInnocent = this.#transactions !== null && !this.#transactions.isSpoiltBy(thrown)
    if (!isInnocent && before.error !== null) throw error
    if (!isInnocent) this.#failures.add(part, error)
    await this.#transactions?.end()
    this.#refuseHopeless(part[0]!)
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
    return position.state === 'owned' && !this.#isOver
  }

  /** Pauses before the next attempt, unless the partition is given up. */
  async #pause(ms: number, position: Position): Promise<void> {
    for (let left = ms; left > 0 && this.#mayGoOn(position); left -= stepMs)
      await this.#cluster.pause(Math.min(left, stepMs))
  }
}

/** Makes the signal only for programs that use it, because most records need none. */
class RunningAttempt implements Attempt {
  readonly failures: number
  readonly #reader: GroupReader
  readonly #position: Position

  constructor(reader: GroupReader, position: Position, failures: number) {
    this.#reader = reader
    this.#position = position
    this.failures = failures
  }

  get signal(): AbortSignal {
    return this.#reader.signalOf(this.#position)
  }
}

/** Query builders of databases are not promises, but start their query when they are awaited. */
function isThenable(value: unknown): boolean {
  return typeof (value as PromiseLike<unknown> | undefined)?.then === 'function'
}
