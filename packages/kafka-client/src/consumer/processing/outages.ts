/**
 * Applies the circuit breaker to a consumer's handler.
 *
 * A record that has exhausted its retries is either bad, or the handler's dependency is down. Only a call with
 * another record can tell which. So the record is held, and its partition waits for the breaker's verdict:
 *
 *     verdict          meaning                                if the record fails again
 *     probe            no call has succeeded yet              it is held again, and a later record probes
 *     recovered        another record succeeded at once       it has failed for good
 *     recovered-late   a call succeeded after an outage       it has all its retries again
 *     failed           the pause has reached `maxPause`       it has failed for good
 *
 * The other partitions may be idle, or held too. A bad record would then block its partition indefinitely,
 * which is why later records of the same partition also serve as probes. If the application has a health check,
 * that check takes their place, and no record overtakes another.
 *
 * With concurrency by key, each record has a hold of its own, and the records of other keys serve as probes.
 *
 * Invariants:
 * - A record overtakes a held record only right after the held record has failed again, and never overtakes
 *   a record with the same key.
 * - A probe moves no offset, so a crash can repeat it but cannot lose the held record.
 * - Holds outlive tasks and positions, because with transactions every failure replaces both.
 */
import { partitionKey } from '@vivarium/kafka-protocol/internal'
import { getOrInsert } from '@vivarium/platform/internal/base'
import { type BreakerAttempt, CircuitBreaker, maxPauses, type Verdict } from '../../common/circuit-breaker.ts'
import { NonRetriableError } from '../../common/errors.ts'
import type { ReceivedRecord } from '../../common/records.ts'
import type { ConsumerContext } from '../context.ts'
import type { Position } from '../progress/positions.ts'
import type { Failures } from './failures.ts'
import { HealthChecks } from './health-checks.ts'
import { overtakers } from './look-ahead.ts'
import type { ConsumerBreakerLimits } from './options.ts'

/** A record that has probed this often without a verdict is named in the log. */
const probesBeforeWarning = 5
/** With concurrency by key, at most this many new records probe in one round. */
const maxProbesByKey = 8

/** The state of a record that has exhausted its retries. */
export interface Hold {
  readonly offset: number
  /** The number of pauses that have ended without a success of this record. */
  readonly pauses: number
  /** How often the record itself has probed in this pause. */
  readonly probes: number
  /** Null while the record waits. */
  verdict: Verdict | null
  /** Resolves when the breaker has given its verdict. */
  readonly decided: Promise<void>
  /** Whether a later record of the partition should probe now. */
  wantsProbe: boolean
  /** Whether the partition has no record left that could probe for the first time. */
  isStarved: boolean
}

interface FailedCall {
  readonly attempt: BreakerAttempt
  /** The number of handler calls that had begun when the record first failed. */
  readonly callsBefore: number
}

interface TroubledPartition {
  /** By offset. */
  readonly failed: Map<number, FailedCall>
  hold: Hold | null
  lastProbeOffset: number
  /** The last held record that the log has named for its lack of probes. */
  reportedOffset: number
}

export class Outages {
  readonly #context: ConsumerContext
  readonly #failures: Failures
  readonly #breaker: CircuitBreaker
  readonly #healthChecks: HealthChecks | null
  readonly #isByKey: boolean
  /** By `#keyOf`. */
  readonly #partitions = new Map<string, TroubledPartition>()
  /** The timestamps of successful probes, by offset. After a log truncation, an offset alone is ambiguous. */
  readonly #processedEarly = new WeakMap<Position, Map<number, number>>()
  #calls = 0
  #newestSuccess = 0

  constructor(context: ConsumerContext, failures: Failures, limits: ConsumerBreakerLimits, isByKey: boolean) {
    this.#isByKey = isByKey
    this.#context = context
    this.#failures = failures
    // In partition order, probes need no limit, because each partition stops at its first failing record.
    this.#breaker = new CircuitBreaker(limits, isByKey ? maxProbesByKey : Number.POSITIVE_INFINITY, {
      after: (ms, task) => context.cluster.clock.after(ms, task),
      onChange: () => {
        void this.#healthChecks?.probe()
        context.changes.notify()
      },
      isStarved: () => this.#isStarved(),
      warn: message => context.events.warn(message),
    })
    this.#healthChecks = limits.healthCheck
      ? new HealthChecks(context, this.#breaker, limits.healthCheck)
      : null
  }

  /** Calls the handler for the records from `first` on, and reports a success to the breaker. */
  async observe(first: ReceivedRecord, handle: () => unknown): Promise<void> {
    const earlier = this.#partitions.get(this.#keyOf(first))?.failed.get(first.offset)
    const attempt = this.#breaker.begin(earlier?.attempt ?? null)
    const call = ++this.#calls
    try {
      await handle()
    } catch (error) {
      this.#troubled(first).failed.set(first.offset, {
        attempt,
        callsBefore: earlier?.callsBefore ?? this.#calls,
      })
      throw error
    }
    // The handler may have skipped a record that has never failed, so a health check is better evidence.
    if (this.#healthChecks !== null && this.#breaker.isPaused && earlier === undefined) return
    this.#newestSuccess = Math.max(this.#newestSuccess, call)
    this.#breaker.succeeded(attempt)
  }

  /** Decides about a record whose failure has just been counted, as the table above shows. */
  judge(record: ReceivedRecord, error: Error): void {
    const partition = this.#troubled(record)
    const attempt = partition.failed.get(record.offset)?.attempt
    const { verdict = null, pauses = 0, probes = 0 } = this.holdOf(record) ?? {}
    if (
      attempt === undefined ||
      error instanceof NonRetriableError ||
      !this.#breaker.limits.isOutage(error)
    ) {
      partition.hold = null
      return
    }
    const hasRetries = verdict === null || verdict === 'recovered-late'
    if (hasRetries && this.#failures.of(record).finalError === null) return
    const isAtFault =
      (verdict === 'recovered' && !attempt.isProbe) || (verdict !== 'probe' && pauses >= maxPauses)
    if (isAtFault || verdict === 'failed') return this.#failures.giveUp(record)

    const hold: Hold = {
      offset: record.offset,
      pauses: verdict === null || verdict === 'probe' ? pauses : pauses + 1,
      probes: verdict === 'probe' ? probes + 1 : 0,
      verdict: null,
      decided: this.#breaker.hold(attempt, error).then(next => {
        hold.verdict ??= next
        this.#context.changes.notify()
      }),
      wantsProbe: verdict === 'probe' && this.#healthChecks === null,
      isStarved: false,
    }
    partition.hold = hold
    this.#failures.forgive(record)
  }

  /** With concurrency by key: whether a record may have its first attempt now. */
  get admitsNewRecord(): boolean {
    return !this.#breaker.isPaused || this.#wantsRecordAsProbe
  }

  get #wantsRecordAsProbe(): boolean {
    return this.#healthChecks === null && this.#breaker.wantsProbe
  }

  holdOf(record: ReceivedRecord): Hold | null {
    if (this.#partitions.size === 0) return null
    const hold = this.#partitions.get(this.#keyOf(record))?.hold
    return hold?.offset === record.offset ? hold : null
  }

  /** Picks the next probe from the records behind a held record. Untried records come first. */
  pickProbe(position: Position, hold: Hold, records: ReceivedRecord[]): ReceivedRecord | null {
    const partition = this.#troubled(position)
    const candidates = overtakers(this.unprocessed(position, records))
    const untried = candidates.find(({ offset }) => !partition.failed.has(offset))
    const probe =
      untried ?? candidates.find(({ offset }) => offset > partition.lastProbeOffset) ?? candidates[0]
    hold.wantsProbe = false
    hold.isStarved = untried === undefined
    partition.lastProbeOffset = probe?.offset ?? -1
    if (hold.isStarved && hold.probes >= probesBeforeWarning && partition.reportedOffset !== hold.offset) {
      partition.reportedOffset = hold.offset
      this.#context.events.warn(
        `the record of ${position.topic}-${position.partition} at offset ${hold.offset} blocks its partition until a call succeeds; set circuitBreaker.healthCheck to tell a bad record from an outage`,
      )
    }
    return probe ?? null
  }

  /** Calls the handler for a record behind a held record. */
  async probe(hold: Hold, record: ReceivedRecord, handle: () => unknown): Promise<void> {
    await this.observe(record, handle)
    // If the first probe succeeds, there was no outage, even if a slow handler has made the pause long.
    if (hold.probes === 1) hold.verdict = 'recovered'
  }

  /** Notes that a probe has succeeded, so that the handler does not get its record again. */
  processedEarly(position: Position, { offset, timestampMs }: ReceivedRecord): void {
    const early = this.#processedEarly.get(position) ?? new Map()
    this.#processedEarly.set(position, early.set(offset, timestampMs))
    this.#context.events.warn(
      `the record of ${position.topic}-${position.partition} at offset ${offset} was processed out of order, as the circuit breaker's probe; set circuitBreaker.healthCheck to keep partition order`,
    )
  }

  /** Leaves out the records that have succeeded as probes. */
  unprocessed(position: Position, records: ReceivedRecord[]): ReceivedRecord[] {
    const early = this.#processedEarly.get(position)
    return early?.size
      ? records.filter(({ offset, timestampMs }) => early.get(offset) !== timestampMs)
      : records
  }

  /** Marks all records before this offset as processed. */
  clear(position: Position, offset: number): void {
    deleteBefore(this.#processedEarly.get(position), offset)
    const partition = this.#partitions.get(partitionKey(position))
    if (partition === undefined) return
    deleteBefore(partition.failed, offset)
    if (partition.hold !== null && partition.hold.offset < offset) partition.hold = null
    if (partition.failed.size === 0) this.forget(position)
  }

  /**
   * Drops the hold of a partition that was revoked or paused. Its verdict would be outdated by its return. With
   * concurrency by key, it takes a record.
   */
  forget(holder: Position | ReceivedRecord): void {
    if (this.#partitions.size > 0) this.#partitions.delete(this.#keyOf(holder))
  }

  stop(): void {
    this.#breaker.stop()
  }

  #keyOf(holder: Position | ReceivedRecord): string {
    const key = partitionKey(holder)
    return this.#isByKey && 'offset' in holder ? `${key} ${holder.offset}` : key
  }

  #troubled(holder: Position | ReceivedRecord): TroubledPartition {
    return getOrInsert(this.#partitions, this.#keyOf(holder), () => ({
      failed: new Map(),
      hold: null,
      lastProbeOffset: -1,
      reportedOffset: -1,
    }))
  }

  /** Whether no new probe is left, and each held record has failed both before and after a successful call. */
  #isStarved(): boolean {
    // The round is over, so a probe that is still wanted has found no record.
    const isStarved = (hold: Hold) => (this.#isByKey ? this.#wantsRecordAsProbe : hold.isStarved)
    return this.#partitions
      .values()
      .every(
        ({ hold, failed }) =>
          hold === null || (isStarved(hold) && failed.get(hold.offset)!.callsBefore < this.#newestSuccess),
      )
  }
}

function deleteBefore(byOffset: Map<number, unknown> | undefined, end: number): void {
  for (const offset of byOffset?.keys() ?? []) if (offset < end) byOffset!.delete(offset)
}
