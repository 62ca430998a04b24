import type { Clock } from '@vivarium/platform'
import type { Moment } from './rules/lifecycle.ts'

/** The monitor reads this clock several times a second. A longer gap means that its process was suspended. */
const pauseMs = 2_500

/**
 * The clock on which rules are evaluated ("rule time"). It follows the monotonic clock, so neither a sample's
 * timestamp nor a change of the system time affects it. It starts at the wall-clock time, or at the saved
 * rule time if that is later, so that it never goes backwards.
 */
export class RuleClock {
  /** When the process last resumed, on the monotonic clock. */
  wokeMs: number
  /** The total time for which the monitor process has been suspended. */
  pausedMs = 0
  readonly #clock: Clock
  readonly #offsetMs: number
  #readMs: number

  constructor(clock: Clock, savedMs: number) {
    this.#clock = clock
    this.wokeMs = this.#readMs = clock.monotonicMs()
    this.#offsetMs = Math.max(clock.wallMs(), savedMs + 1) - this.#readMs
  }

  /** `wasPaused`: the process was suspended since the last call. */
  now(): Moment & { wasPaused: boolean } {
    const monotonicMs = this.#clock.monotonicMs()
    const wasPaused = monotonicMs - this.#readMs > pauseMs
    if (wasPaused) {
      this.wokeMs = monotonicMs
      this.pausedMs += monotonicMs - this.#readMs
    }
    this.#readMs = monotonicMs
    return { nowMs: Math.round(monotonicMs + this.#offsetMs), wallMs: this.#clock.wallMs(), wasPaused }
  }
}
