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

  /**
   * Resolves when the task may continue after reading or writing this many bytes. `signal` ends the wait, and
   * releases the rest of the reserved time for later tasks.
   */
  async take(bytes: number, signal?: AbortSignal): Promise<void> {
    const nowMs = this.#clock.monotonicMs()
    const costMs = (bytes * 1000) / this.#bytesPerSecond()
    this.#dueMs = Math.max(this.#dueMs, nowMs) + costMs
    const waitMs = this.#dueMs - nowMs
    if (waitMs >= 1) await sleep(this.#clock, waitMs, signal)
    if (!signal?.aborted) return
    const unusedMs = Math.min(costMs, Math.max(0, nowMs + waitMs - this.#clock.monotonicMs()))
    // A rate of 0 reserves an infinite time.
    this.#dueMs = Number.isFinite(unusedMs) ? this.#dueMs - unusedMs : nowMs
  }
}
