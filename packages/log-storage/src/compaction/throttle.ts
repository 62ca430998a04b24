import { type Clock, sleep } from '@vivarium/platform'

/** Limits a task's disk bandwidth. */
export class Throttle {
  readonly #clock: Clock
  readonly #bytesPerSecond: () => number
  /** Time until which the bytes taken so far use up the bandwidth. */
  #dueMs: number

  constructor(clock: Clock, bytesPerSecond: () => number) {
    this.#clock = clock
    this.#bytesPerSecond = bytesPerSecond
    this.#dueMs = clock.monotonicMs()
  }

  /** Resolves when the task may continue after reading or writing this many bytes. */
  async take(bytes: number): Promise<void> {
    const nowMs = this.#clock.monotonicMs()
    this.#dueMs = Math.max(this.#dueMs, nowMs) + (bytes * 1000) / this.#bytesPerSecond()
    const waitMs = this.#dueMs - nowMs
    if (waitMs >= 1) await sleep(this.#clock, waitMs)
  }
}
