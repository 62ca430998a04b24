import type { Clock } from '@vivarium/platform'

const windowMs = 100
const maxAhead = 1_000

/**
 * Measures the application's throughput to decide how many jobs to prefetch: as many as the application
 * finishes in 100 ms. Slow workers prefetch nothing, so that no job waits for them while other workers are
 * free.
 */
export class Pace {
  readonly #clock: Clock
  #startMs = 0
  #done = 0
  #ahead = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  finished(): void {
    this.#done++
  }

  get ahead(): number {
    const nowMs = this.#clock.monotonicMs()
    const passedMs = nowMs - this.#startMs
    if (passedMs >= windowMs) {
      this.#ahead = Math.min(maxAhead, Math.floor((this.#done * windowMs) / passedMs))
      this.#startMs = nowMs
      this.#done = 0
    }
    return this.#ahead
  }
}
