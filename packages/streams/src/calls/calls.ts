import { CircuitBreaker, KeyQueues } from '@vivarium/kafka-client/internal'
import { Fifo } from '@vivarium/platform'
import type { KeptRecord, RecordInfo } from '../record-info.ts'
import { Caller, type CallTimers } from './caller.ts'
import { idOfKey } from './key-id.ts'
import { type CallLimits, maxCallsPerKey } from './limits.ts'

/** Maximum number of records that a paused step accepts as probes, beyond its concurrency. */
const maxProbeRecords = 1_000

/**
 * Metadata of the record that an asynchronous call is processing. Unlike a plain `RecordInfo`, it stays valid
 * while other records are processed. `signal` aborts when the call's result is no longer needed.
 */
export interface CalledRecord extends RecordInfo {
  readonly signal: AbortSignal
}

/** Services that calls need from the host of their task. */
export interface CallHost extends CallTimers {
  /** Called when results have arrived, or the step wants more records. */
  wake(): void
}

interface Call {
  readonly keyId: unknown
  readonly record: KeptRecord
  readonly ask: (record: CalledRecord) => unknown
  readonly handOn: (answer: unknown) => void
  outcome: { readonly answer: unknown } | { readonly error: unknown } | null
}

/**
 * Manages the calls of one asynchronous step. Calls for the same key run sequentially, and calls for
 * different keys run concurrently. Results are forwarded in record order, so downstream steps see the same
 * sequence as after a synchronous step.
 */
export class Calls {
  /** @internal The number of calls so far, including those that have finished. */
  begun = 0
  readonly #limits: CallLimits
  readonly #host: CallHost
  readonly #breaker: CircuitBreaker | null
  readonly #caller: Caller
  readonly #waiting = new Fifo<Call>()
  readonly #keys = new KeyQueues<Call>()
  /** The number of keys that have reached `maxCallsPerKey`. */
  #fullKeys = 0
  #change: PromiseWithResolvers<void> | null = null
  #hasNoInput = false

  /** @internal */
  constructor(limits: CallLimits, host: CallHost, warn: (message: string) => void) {
    this.#limits = limits
    this.#host = host
    this.#breaker =
      limits.breaker &&
      new CircuitBreaker(limits.breaker, limits.concurrency, {
        after: (ms, task) => host.retryAfter(ms, task),
        onChange: () => {
          this.#hasNoInput = false
          this.#changed()
        },
        isStarved: () => this.#hasNoInput || !this.#hasRoomForProbes,
        warn,
      })
    this.#caller = new Caller(limits, host, this.#breaker)
  }

  get count(): number {
    return this.#waiting.length
  }

  /** Whether the task should wait before it takes more records. */
  get isFull(): boolean {
    if (this.isPaused) return !this.wantsProbe
    return this.#waiting.length >= this.#limits.concurrency || this.#fullKeys > 0
  }

  /** Whether the circuit breaker is open, so that calls may not finish for a long time. */
  get isPaused(): boolean {
    return this.#breaker?.isPaused ?? false
  }

  /** Whether the circuit breaker wants another record, to learn whether the service is up. */
  get wantsProbe(): boolean {
    return this.#breaker?.wantsProbe === true && this.#hasRoomForProbes
  }

  get #hasRoomForProbes(): boolean {
    return this.#waiting.length < this.#limits.concurrency + maxProbeRecords
  }

  /** Whether `handOn` has a result ready. */
  get isReady(): boolean {
    return this.#waiting.length > 0 && this.#waiting.peek()!.outcome !== null
  }

  /** Resolves once `handOn` has a result ready, or the circuit breaker changes state. */
  get next(): Promise<void> {
    if (this.isReady) return Promise.resolve()
    this.#change ??= Promise.withResolvers()
    return this.#change.promise
  }

  /** Call it when the task has processed all its input. */
  noInput(): void {
    this.#hasNoInput = true
  }

  begin(
    key: unknown,
    record: KeptRecord,
    ask: (record: CalledRecord) => unknown,
    handOn: (answer: unknown) => void,
  ): void {
    const keyId = typeof key === 'object' && key !== null ? idOfKey(key) : key
    const call: Call = { keyId, record, ask, handOn, outcome: null }
    this.#waiting.push(call)
    this.begun++
    this.#hasNoInput = false
    const mayStart = this.#keys.add(keyId, call)
    if (this.#keys.lengthOf(keyId) === maxCallsPerKey) this.#fullKeys++
    if (mayStart) this.#start(call)
  }

  #start(call: Call): void {
    this.#caller
      .call(signal => call.ask({ ...call.record.info, signal }))
      .then(
        answer => this.#settle(call, { answer }),
        (error: unknown) => this.#settle(call, { error }),
      )
  }

  /**
   * Takes the oldest call, which must have finished. Passes the call's input record to `onRecord`, and then
   * forwards the call's result. Throws the last attempt's error if all attempts failed.
   */
  handOn(onRecord: (record: KeptRecord) => void): void {
    const { record, outcome, handOn } = this.#waiting.shift()!
    onRecord(record)
    if ('error' in outcome!) throw outcome.error
    handOn(outcome!.answer)
  }

  /** Cancels all calls, because their results are no longer needed. */
  stop(): void {
    this.#caller.stop()
    this.#waiting.clear()
    this.#changed()
  }

  #settle(call: Call, outcome: Call['outcome']): void {
    call.outcome = outcome
    if (this.#keys.lengthOf(call.keyId) === maxCallsPerKey) this.#fullKeys--
    const next = this.#keys.finish(call.keyId)
    if (next !== undefined) this.#start(next)
    if (call === this.#waiting.peek()) this.#changed()
  }

  #changed(): void {
    this.#change?.resolve()
    this.#change = null
    this.#host.wake()
  }
}
