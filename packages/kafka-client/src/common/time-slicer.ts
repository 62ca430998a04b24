import { type Clock, Fifo } from '@vivarium/platform'

/**
 * The longest time for which a busy application may block the event loop, unless a single record takes
 * longer.
 */
const longestTurnMs = 10

/**
 * Yields to the event loop between records if the application's handler is CPU-bound. Awaiting a promise that
 * is already settled does not let timers and sockets run. Without yielding, the consumer would send no
 * heartbeat until all fetched records were processed, and the group would give the same records to another
 * member.
 */
export class TimeSlicer {
  readonly #clock: Clock
  /** End of the present turn; null if the event loop has run since the last record. */
  #endMs: number | null = null
  readonly #waiting = new Fifo<() => void>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /**
   * Call this before passing a record to the application. Returns null if the current time slice has time
   * left. Otherwise returns a promise to await; each waiting caller resumes in a separate event loop
   * iteration.
   */
  next(): Promise<void> | null {
    const nowMs = this.#clock.monotonicMs()
    if (nowMs <= (this.#endMs ?? this.#begin(nowMs))) return null
    return new Promise(resolve => this.#waiting.push(resolve))
  }

  /** Returns the time at which the new time slice ends. */
  #begin(nowMs: number): number {
    this.#clock.soon(() => {
      this.#endMs = null
      const resume = this.#waiting.shift()
      if (resume === undefined) return
      this.#begin(this.#clock.monotonicMs())
      resume()
    })
    this.#endMs = nowMs + longestTurnMs
    return this.#endMs
  }
}
