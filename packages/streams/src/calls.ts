import { serialize } from 'node:v8'
import { Fifo, type Timer } from '@vivarium/platform'
import type { KeptRecord, RecordInfo } from './task-context.ts'

/** Most calls of one key that are accepted at once. They wait for each other, and a transaction must end in limited time. */
export const longestRow = 4
const firstPauseMs = 100

export interface CallLimits {
  /** Most calls that one task makes at the same time. */
  readonly atOnce: number
  readonly tries: number
  /** Longest time of one attempt. */
  readonly timeoutMs: number
}

/**
 * The record of a call, which does not change while others are processed. `signal` aborts when the answer is no longer needed.
 */
export interface CalledRecord extends RecordInfo {
  readonly signal: AbortSignal
}

/** Longest time until all accepted calls have ended. */
export function longestWaitMs({ tries, timeoutMs }: CallLimits): number {
  return longestRow * (tries * timeoutMs + firstPauseMs * (2 ** (tries - 1) - 1))
}

/** Services that calls need from the host of their task. */
export interface CallHost {
  /** Called when answers have arrived. */
  wake(): void
  /** Calls `task` when it is time for another attempt. */
  pause(ms: number, task: () => void): Timer
  /** Calls `task` when an attempt has taken too long. */
  timeLimit(ms: number, task: () => void): Timer
}

interface Call {
  readonly record: KeptRecord
  readonly handOn: (answer: unknown) => void
  readonly done: Promise<void>
  outcome: { readonly answer: unknown } | { readonly error: unknown } | null
}

/**
 * The calls of one asynchronous step. Calls of one key run one after another, others in parallel, and all answers are passed on
 * in the order of the records. So later steps see the same as after synchronous steps.
 */
export class Calls {
  readonly #limits: CallLimits
  readonly #host: CallHost
  readonly #waiting = new Fifo<Call>()
  readonly #rows = new Map<unknown, { last: Promise<void>; length: number }>()
  readonly #end = new AbortController()
  #fullRows = 0

  constructor(limits: CallLimits, host: CallHost) {
    this.#limits = limits
    this.#host = host
  }

  get count(): number {
    return this.#waiting.length
  }

  /** Whether the task should wait before it takes more records. */
  get isFull(): boolean {
    return this.#waiting.length >= this.#limits.atOnce || this.#fullRows > 0
  }

  /** Whether `handOn` has an answer to pass on. */
  get isReady(): boolean {
    return this.#waiting.length > 0 && this.#waiting.peek()!.outcome !== null
  }

  /** Resolves once `handOn` has an answer to pass on. */
  get next(): Promise<void> {
    return this.#waiting.peek()?.done ?? Promise.resolve()
  }

  begin(
    key: unknown,
    record: KeptRecord,
    ask: (record: CalledRecord) => unknown,
    handOn: (answer: unknown) => void,
  ): void {
    const done = this.#inRow(key, () => this.#try(record.info, ask)).then(
      answer => this.#settle(call, { answer }),
      (error: unknown) => this.#settle(call, { error }),
    )
    const call: Call = { record, handOn, done, outcome: null }
    this.#waiting.push(call)
  }

  /**
   * Passes on the next answer, after calling `look` with its record. Throws the error of the last attempt, if all have failed.
   */
  handOn(look: (record: KeptRecord) => void): void {
    const { record, outcome, handOn } = this.#waiting.shift()!
    look(record)
    if ('error' in outcome!) throw outcome.error
    handOn(outcome!.answer)
  }

  /** Cancels all calls, because their answers are no longer needed. */
  stop(): void {
    this.#end.abort()
    this.#waiting.clear()
  }

  #settle(call: Call, outcome: Call['outcome']): void {
    call.outcome = outcome
    if (call === this.#waiting.peek()) this.#host.wake()
  }

  /** Runs the calls of one key one after another. */
  #inRow<T>(key: unknown, act: () => Promise<T>): Promise<T> {
    if (key === null) return act()
    const id = typeof key === 'object' ? serialize(key).toString('latin1') : key
    const row = this.#rows.get(id) ?? { last: Promise.resolve(), length: 0 }
    this.#rows.set(id, row)
    row.length++
    if (row.length === longestRow) this.#fullRows++
    const result = row.length === 1 ? act() : row.last.then(act)
    const leave = () => {
      if (row.length === longestRow) this.#fullRows--
      row.length--
      if (row.length === 0) this.#rows.delete(id)
    }
    row.last = result.then(leave, leave)
    return result
  }

  async #try(record: RecordInfo, ask: (record: CalledRecord) => unknown): Promise<unknown> {
    const { tries, timeoutMs } = this.#limits
    const end = this.#end.signal
    for (let failures = 0; ; ) {
      try {
        end.throwIfAborted()
        return await this.#within(timeoutMs, signal => ask({ ...record, signal }))
      } catch (error) {
        failures++
        if (failures >= tries || end.aborted) throw error
        await this.#pause(firstPauseMs * 2 ** (failures - 1))
      }
    }
  }

  /** Ends early if the calls are cancelled. */
  async #pause(ms: number): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    await this.#until(promise, this.#host.pause(ms, resolve), () => resolve())
  }

  /** Rejects when the time is up or the calls are cancelled, even if the function ignores its signal. */
  #within<T>(timeoutMs: number, act: (signal: AbortSignal) => T): Promise<T> {
    const own = new AbortController()
    const { promise, reject } = Promise.withResolvers<never>()
    const give = (reason: unknown) => {
      own.abort(reason)
      reject(reason)
    }
    const timer = this.#host.timeLimit(timeoutMs, () => give(new Error(`no answer within ${timeoutMs} ms`)))
    const answer = new Promise<T>(resolve => resolve(act(own.signal)))
    return this.#until(Promise.race([answer, promise]), timer, () => give(this.#end.signal.reason))
  }

  /** Waits for an outcome, then cancels its timer. Calls `onStop` if the calls are cancelled meanwhile. */
  async #until<T>(outcome: Promise<T>, timer: Timer, onStop: () => void): Promise<T> {
    this.#end.signal.addEventListener('abort', onStop)
    try {
      return await outcome
    } finally {
      timer.cancel()
      this.#end.signal.removeEventListener('abort', onStop)
    }
  }
}
