/**
 * Processes the records of different keys side by side, for `orderBy: 'key'`.
 *
 * Each partition has a `KeyWindow` with its unfinished records. The first record of each key is in one of three states,
 * and the others wait behind it:
 *
 *     ready ──► running ──► finished
 *       ▲          │
 *       └─ waiting ┘        for a backoff, a schema, or the circuit breaker
 *
 * Only running records count against `concurrency`. More records are read while too few are ready, so the consumer
 * reads past a slow key until its memory is used up. Waiting records have timers of their own, because thousands of
 * them on the consumer's condition variable would all wake up for every change.
 *
 * Invariants:
 * - A position's `done` never passes an unfinished record. `Gaps` remembers the finished records beyond it.
 * - A partition has one window at a time. After a seek or a rebalance, its next window begins only when no call of the
 *   old one is running, so two calls with one key never overlap.
 * - While the circuit breaker is open, a record gets its first attempt only as a probe.
 * - While all first attempts fail, the partitions take turns, so that the bad records of one hold up no other.
 */
import { partitionKey } from '@vivarium/kafka-protocol/internal'
import { Fifo, type Timer } from '@vivarium/platform'
import { getOrInsert } from '@vivarium/platform/internal/base'
import { refusalBackoffMs } from '../../cluster/refusals.ts'
import { NonRetriableError } from '../../common/errors.ts'
import { DecoderError } from '../../formats/decoding.ts'
import type { ConsumerContext } from '../context.ts'
import { budgetBytesOf, type Demand, type Room } from '../demand.ts'
import type { Fetcher } from '../fetcher.ts'
import type { Batch } from '../inbox.ts'
import type { Position } from '../progress/positions.ts'
import { type Attempts, schemaRetryMs } from './attempts.ts'
import { FailureStreak } from './failure-streak.ts'
import { type Entry, KeyWindow } from './key-window.ts'
import { type AttemptStep, retriesExhausted } from './partition-task.ts'
import { type Loop, RunningAttempt } from './running-attempt.ts'

const minPortionRecords = 50
const maxPortionBytes = 512 * 1024

/** The work on one partition. */
interface Lane {
  readonly window: KeyWindow
  running: number
  /** Records whose turn came while the partition was paused or being revoked. */
  readonly parked: Entry[]
  readonly timers: Set<Timer>
  /** Its latest turn during a long streak of failures; 0 if it has had none. */
  lastTurn: number
}

/** The loop's part. */
interface Host extends Loop {
  isAbandoned(): boolean
  fail(error: Error): void
}

export class KeyScheduler {
  /** The number of calls in progress. */
  running = 0
  readonly #context: ConsumerContext
  readonly #fetcher: Fetcher
  readonly #attempts: Attempts
  readonly #host: Host
  readonly #concurrency: number
  readonly #streak: FailureStreak
  /** By partition. */
  readonly #lanes = new Map<string, Lane>()
  /** Ready records that have had no attempt, and those that have. */
  readonly #fresh = new Fifo<Entry>()
  readonly #retries = new Fifo<Entry>()
  /** Records whose schemas have just been loaded. */
  readonly #prepared = new WeakSet<Entry>()
  /** The memory of all windows. */
  #bytes = 0
  #turn = 0
  #isEnding = false

  constructor(
    context: ConsumerContext,
    fetcher: Fetcher,
    attempts: Attempts,
    host: Host,
    concurrency: number,
  ) {
    this.#context = context
    this.#fetcher = fetcher
    this.#attempts = attempts
    this.#host = host
    this.#concurrency = concurrency
    this.#streak = new FailureStreak(context.cluster.clock, () => context.changes.notify())
  }

  get wantsRecords(): boolean {
    // The loop learns of the consumer's failure by asking for records.
    return this.#fresh.length < this.#concurrency || this.#streak.isLong || this.#fetcher.failure !== null
  }

  get demand(): Demand {
    const { options, positions } = this.#context
    let shareBytes: number | undefined
    const shareOfPartition = () => (shareBytes ??= budgetBytesOf(options) / positions.heldCount)
    return {
      partitions: 1,
      roomIn: position => this.#roomIn(position, shareOfPartition),
      isBusy: () => false,
    }
  }

  /**
   * All partitions draw on one budget. If hot keys have used that up, each partition still gets its share of a second
   * one, so that the other partitions go on.
   */
  #roomIn(position: Position, shareOfPartition: () => number): Room | null {
    const window = this.#lanes.get(partitionKey(position))?.window
    if (window !== undefined && window.position !== position) return null
    // Enough records are ready, so only a partition that has none may add its own.
    if (window !== undefined && this.#streak.isLong && this.#fresh.length >= this.#concurrency) return null
    const budgetBytes = budgetBytesOf(this.#context.options)
    const records = Math.max(minPortionRecords, this.#concurrency)
    if (this.#bytes < budgetBytes) return { records, bytes: maxPortionBytes }
    const shareBytes = shareOfPartition()
    if (this.#bytes >= 2 * budgetBytes || (window?.bytes ?? 0) >= shareBytes) return null
    return { records, bytes: Math.min(maxPortionBytes, shareBytes) }
  }

  add({ position, records }: Batch): void {
    const lane = getOrInsert(this.#lanes, partitionKey(position), () => ({
      window: new KeyWindow(position),
      running: 0,
      parked: [],
      timers: new Set<Timer>(),
      lastTurn: 0,
    }))
    const { window } = lane
    this.#bytes -= window.bytes
    for (const entry of window.add(records)) this.#schedule(entry)
    this.#bytes += window.bytes
    this.#advance(lane)
  }

  /** Starts calls until `end`, and then waits for the running ones. */
  async run(): Promise<void> {
    const { changes, timeSlicer } = this.#context
    const isOver = () => this.#isEnding && this.#lanes.size === 0
    const isDue = (lane: Lane) => this.#mayResume(lane) || this.#mustRelease(lane)
    while (!isOver()) {
      await changes.until(() => this.#nextQueue !== null || isOver() || this.#lanes.values().some(isDue))
      for (const lane of this.#lanes.values())
        if (this.#mustRelease(lane)) this.#release(lane)
        else if (this.#mayResume(lane)) for (const entry of lane.parked.splice(0)) this.#schedule(entry)
      const wantedRecords = this.wantsRecords
      for (let queue = this.#nextQueue; queue !== null; queue = this.#nextQueue) {
        const turn = timeSlicer.next()
        if (turn === null) this.#start(queue === this.#fresh ? this.#takeFresh() : queue.shift()!)
        else await turn
      }
      if (!wantedRecords) changes.notify()
    }
    this.#streak.end()
  }

  /** Call it when no partition is active any more, and no more records are added. */
  end(): void {
    this.#isEnding = true
    this.#context.changes.notify()
  }

  get #nextQueue(): Fifo<Entry> | null {
    if (this.running >= this.#concurrency) return null
    if (this.#retries.length > 0) return this.#retries
    const mayBegin = this.#streak.admitsNewRecord && (this.#attempts.outages?.admitsNewRecord ?? true)
    return this.#fresh.length > 0 && mayBegin ? this.#fresh : null
  }

  #takeFresh(): Entry {
    if (!this.#streak.isLong) return this.#fresh.shift()!
    const entries = this.#fresh.takeAll()
    const turnOf = (entry: Entry) => this.#laneOf(entry)!.lastTurn
    const chosen = entries.reduce((best, entry) => (turnOf(entry) < turnOf(best) ? entry : best))
    for (const entry of entries) if (entry !== chosen) this.#fresh.push(entry)
    this.#laneOf(chosen)!.lastTurn = ++this.#turn
    return chosen
  }

  #mayResume({ window, parked }: Lane): boolean {
    return parked.length > 0 && this.#host.isActive(window.position)
  }

  #mustRelease({ window, running }: Lane): boolean {
    return (running === 0 && !this.#host.isActive(window.position)) || this.#host.isAbandoned()
  }

  /** Returns a partition's unfinished records to the fetcher. */
  #release(lane: Lane): void {
    const { window, timers } = lane
    this.#lanes.delete(partitionKey(window.position))
    this.#bytes -= window.bytes
    for (const timer of timers) timer.cancel()
    for (const queue of [this.#fresh, this.#retries])
      for (const entry of queue.takeAll()) if (entry.window !== window) queue.push(entry)
    for (const record of window.records) this.#attempts.outages?.forget(record)
    this.#fetcher.giveBack(window.position, window.done)
    this.#fetcher.wake()
  }

  /** Returns null if a record's window has been released. */
  #laneOf({ window }: Entry): Lane | null {
    const lane = this.#lanes.get(partitionKey(window.position))
    return lane?.window === window ? lane : null
  }

  /** Makes the first record of a key ready, now or when its backoff or its hold has ended. */
  #schedule(entry: Entry): void {
    const { failures: history, outages, deadLetters } = this.#attempts
    const { record } = entry
    const { failures, backoffMs, finalError } = history.of(record)
    if (failures === 0) return this.#enqueue(this.#fresh, entry)
    if (finalError !== null && deadLetters === null)
      return this.#host.fail(retriesExhausted(record, failures, finalError))
    const hold = outages?.holdOf(record)
    if (hold?.verdict === null) return void hold.decided.then(() => this.#enqueue(this.#retries, entry))
    const retryAtMs = history.failedAtMs(record) + (finalError === null ? backoffMs : 0)
    this.#retryIn(Math.ceil(retryAtMs - this.#context.cluster.clock.monotonicMs()), entry)
  }

  #retryIn(ms: number, entry: Entry): void {
    const timers = this.#laneOf(entry)?.timers
    if (ms <= 0 || timers === undefined) return this.#enqueue(this.#retries, entry)
    const timer = this.#context.cluster.clock.after(ms, () => {
      timers.delete(timer)
      this.#enqueue(this.#retries, entry)
    })
    timers.add(timer)
  }

  #enqueue(queue: Fifo<Entry>, entry: Entry): void {
    if (this.#laneOf(entry) === null) return
    queue.push(entry)
    this.#context.changes.notify()
  }

  #start(entry: Entry): void {
    const lane = this.#laneOf(entry)!
    if (!this.#host.isActive(lane.window.position)) return void lane.parked.push(entry)
    const { failures, finalError: error } = this.#attempts.failures.of(entry.record)
    // A handler may commit its `nextOffset`, so that offset must not lie beyond an unfinished record.
    const terms = { records: [entry.record], nextOffset: lane.window.done, failures }
    const step: AttemptStep =
      error === null ? { type: 'run', ...terms } : { type: 'dead-letter', error, ...terms }
    const { options, cluster } = this.#context
    const mayLackSchemas = step.type === 'run' && !this.#prepared.delete(entry)
    const loading = mayLackSchemas ? options.decoder?.prepare(step.records, cluster.closing) : null
    const work = loading ? this.#loadSchemas(loading, entry) : this.#attempt(step, entry, lane)
    work.catch(problem => this.#host.fail(problem))
  }

  async #loadSchemas(loading: Promise<unknown>, entry: Entry): Promise<void> {
    try {
      await loading
      this.#prepared.add(entry)
      this.#enqueue(this.#retries, entry)
    } catch (error) {
      if (this.#laneOf(entry) === null) return
      if (error instanceof DecoderError) return this.#awaitDecoder(error, entry)
      this.#attempts.countFailure([entry.record], error as Error)
      this.#schedule(entry)
    }
  }

  #awaitDecoder(error: DecoderError, entry: Entry): void {
    this.#attempts.decoderFailed(error)
    this.#retryIn(schemaRetryMs, entry)
  }

  async #attempt(step: AttemptStep, entry: Entry, lane: Lane): Promise<void> {
    const { watchdog, changes } = this.#context
    const { position } = lane.window
    const work = watchdog.begin([position])
    const attempt = new RunningAttempt(this.#host, position, step.nextOffset, step.failures, work)
    if (step.failures === 0) this.#streak.firstAttemptBegan()
    this.running++
    lane.running++
    let failure: { thrown: unknown } | null = null
    try {
      await this.#attempts.call(step, position, attempt)
    } catch (thrown) {
      failure = { thrown }
    }
    this.running--
    lane.running--
    watchdog.end(work)
    changes.notify()
    if (this.#host.isAbandoned()) return
    if (failure === null && step.type === 'run') this.#streak.end()
    // An aborted call counts as neither a success nor a failure.
    if (attempt.isAborted) this.#enqueue(this.#retries, entry)
    else if (failure === null) this.#finish(entry, lane)
    else this.#failed(step, entry, failure.thrown)
  }

  #failed(step: AttemptStep, entry: Entry, thrown: unknown): void {
    if (thrown instanceof DecoderError) return this.#awaitDecoder(thrown, entry)
    if (step.type === 'dead-letter') {
      this.#attempts.deadLetterFailed(thrown)
      return this.#retryIn(refusalBackoffMs, entry)
    }
    // A NonRetriableError shows that the handler's dependency is up.
    if (step.failures === 0 && !(thrown instanceof NonRetriableError)) this.#streak.firstAttemptFailed()
    this.#attempts.handlerFailed(step.records, thrown)
    this.#schedule(entry)
  }

  #finish(entry: Entry, lane: Lane): void {
    this.#attempts.failures.forget(entry.record)
    this.#attempts.outages?.forget(entry.record)
    this.#bytes -= entry.bytes
    const next = lane.window.finish(entry)
    if (next !== undefined) this.#schedule(next)
    this.#advance(lane)
  }

  /** Moves a partition's position to its first unfinished record. */
  #advance({ window }: Lane): void {
    if (window.isEmpty) this.#lanes.delete(partitionKey(window.position))
    this.#fetcher.advance(window.position, window.done)
  }
}
