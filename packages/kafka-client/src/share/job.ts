import { backoff, type Clock } from '@vivarium/platform'
import type { ReceivedRecord } from '../common/records.ts'
import { type Verdict, verdict } from './acknowledgements.ts'

/** A record of a queue, which only this program has until it says what became of it. */
export interface Job<K = Buffer, V = Buffer> extends ReceivedRecord<K, V> {
  /** How often the queue has given out this job, including this time: 1 for a new one. */
  readonly deliveries: number
  /**
   * Aborted when the job may be redelivered to another worker, because its lock could not be renewed in time,
   * or because `close` has timed out. A handler that uses this signal may return early after the abort: the
   * job is then not accepted unless the handler has called `accept`.
   */
  readonly signal: AbortSignal
  /** The work is done. A loop does this by itself for a job that was handled without an error. */
  readonly accept: () => void
  /** Another attempt may succeed: the job goes to the next free worker. A loop does this after an error. */
  readonly release: () => void
  /**
   * Rejects the job for good, so that it is not redelivered. Use it if no attempt can succeed. If a
   * dead-letter topic is configured, the job is written there together with the reason.
   */
  readonly reject: (reason?: unknown) => void
}

/** Fraction of the lock duration after which it is renewed. */
const renewalShare = 0.5

const defaultBackoffMs = 1_000
const maxBackoffMs = 60_000

export function retryDelayMs({ deliveries }: HeldJob, initialMs = defaultBackoffMs): number {
  return backoff({ initialMs, maxMs: maxBackoffMs }, deliveries - 1)
}

/**
 * Keeps the brokers from dropping a job at a limit that nobody has chosen. From the given delivery on, a job is never
 * released while its queue runs: the queue renews the lock, and retries the job itself.
 */
export interface Retention {
  readonly fromDelivery: number
  readonly clock: Clock
}

/** The state of a job's lock, and the program's verdict. */
export class HeldJob implements Job {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  readonly timestampMs: number
  readonly timestampType: ReceivedRecord['timestampType']
  readonly key: Buffer | null
  readonly value: Buffer | null
  readonly headers: ReceivedRecord['headers']
  deliveries: number
  /** Time at which the lock ends, unless it is renewed before. */
  lockedUntilMs = 0
  renewAtMs = 0
  /** Time at which a failed job will be released. */
  releaseAtMs: number | null = null
  /** Whether a failed job waits for another attempt in this program, instead of being released. */
  retriesHere = false
  wasRetriedHere = false
  retention: Retention | null = null
  /** Whether the delay before its release may be cut short when the job holds up its partition. */
  mayHurry = false
  verdict: Verdict | null = null
  /** Writes a dead letter when the program rejects the job. Resolves to whether that succeeded. */
  writeDeadLetter: ((reason: unknown) => Promise<boolean>) | null = null
  /**
   * The dead letter write that was started before the job's final attempt. Resolves to true if the write
   * succeeded.
   */
  earlyLetter: Promise<boolean> | null = null
  /** Resolves when the dead letter is written. */
  deadLetterWritten: Promise<void> | null = null
  readonly #settle: (job: HeldJob, decision: Verdict) => void
  #end: AbortController | null = null
  #isLost = false

  constructor(record: ReceivedRecord, deliveries: number, settle: (job: HeldJob, decision: Verdict) => void) {
    this.topic = record.topic
    this.partition = record.partition
    this.offset = record.offset
    this.timestampMs = record.timestampMs
    this.timestampType = record.timestampType
    this.key = record.key
    this.value = record.value
    this.headers = record.headers
    this.deliveries = deliveries
    this.#settle = settle
  }

  get signal(): AbortSignal {
    if (this.#end === null) {
      this.#end = new AbortController()
      if (this.#isLost) this.#end.abort()
    }
    return this.#end.signal
  }

  /** Whether another member may have the job by now. */
  get isLost(): boolean {
    return this.#isLost
  }

  get isRetained(): boolean {
    return this.retention !== null && this.deliveries >= this.retention.fromDelivery
  }

  /** The verdict in words. */
  get outcome(): 'accepted' | 'released' | 'rejected' {
    if (this.verdict === verdict.accept) return 'accepted'
    return this.verdict === verdict.reject ? 'rejected' : 'released'
  }

  lose(): void {
    this.#isLost = true
    this.#end?.abort()
  }

  /** The handler has returned. It may have given up because of its signal. */
  finish(): void {
    this.#decide(this.#end?.signal.aborted === true ? verdict.release : verdict.accept)
  }

  /** Gives up a job whose handler is still running. */
  abandon(): void {
    this.#end ??= new AbortController()
    this.#end.abort()
    this.#decide(verdict.release)
  }

  /** Prepares a failed job for another attempt under the same lock. */
  retryHere(): void {
    this.deliveries++
    this.wasRetriedHere = true
    this.retriesHere = false
    this.verdict = null
    this.releaseAtMs = null
    this.#end = null
  }

  /** The same job with a decoded key and value. */
  decodedAs(record: ReceivedRecord<unknown, unknown>): Job<unknown, unknown> {
    const { deliveries, accept, release, reject } = this
    const signalOf = () => this.signal
    return {
      ...record,
      deliveries,
      accept,
      release,
      reject,
      get signal() {
        return signalOf()
      },
    }
  }

  /** The broker has locked the job for this program, at `fromMs` or a little later. */
  lock(fromMs: number, lockMs: number): void {
    this.#isLost = false
    this.lockedUntilMs = fromMs + lockMs
    this.renewAtMs = fromMs + lockMs * renewalShare
  }

  /** Releases the job later, so that the next attempt does not follow at once. */
  releaseAt(timeMs: number): void {
    if (this.verdict !== null) return
    this.verdict = verdict.release
    this.releaseAtMs = timeMs
  }

  // Getters, so that programs can write `({ value, reject }) => …`.
  get accept(): () => void {
    return () => this.#decide(verdict.accept)
  }

  get release(): () => void {
    return () => {
      if (this.isRetained) this.releaseAt(this.retention!.clock.monotonicMs() + retryDelayMs(this))
      else this.#decide(verdict.release)
    }
  }

  get reject(): (reason?: unknown) => void {
    return reason => {
      if (this.writeDeadLetter === null || this.verdict !== null) return this.#decide(verdict.reject)
      this.verdict = verdict.reject
      this.deadLetterWritten = this.writeDeadLetter(reason).then(isWritten => {
        // With a dead letter, the job is done. The broker would write another one for a rejected job.
        this.#settle(this, isWritten ? verdict.accept : verdict.release)
      })
    }
  }

  /** The first verdict counts. */
  #decide(decision: Verdict): void {
    if (this.verdict !== null) return
    this.verdict = decision
    this.#settle(this, decision)
  }
}
