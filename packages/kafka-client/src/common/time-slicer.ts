import { type Clock, Fifo } from '@vivarium/platform'

/**
 * Longest time for which a busy program may delay sockets and timers, unless a single record takes longer.
 */
const longestTurnMs = 10

/**
 * Lets the event loop run between the records of a program that computes and never waits. A promise that is
 * settled already gives timers and sockets no turn. So such a program would send no heartbeat until it has
 * processed all fetched records, and the group would give them to another member, too.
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
   * Call it before the program gets a record. Returns null if it may at once. Otherwise each caller gets a
   * turn of its own.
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
