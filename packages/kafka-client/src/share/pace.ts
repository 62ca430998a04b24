import type { Clock } from '@vivarium/platform'

const windowMs = 100
const maxAhead = 1_000
const maxAheadBytes = 8 * 1024 * 1024

/**
 * Measures the application's throughput to decide how many jobs to prefetch: as many as the application
 * finishes in 100 ms, up to 8 MiB. Slow workers prefetch nothing, so that no job waits for them while other
 * workers are free.
 */
export class Pace {
  readonly #clock: Clock
  #startMs = 0
  #done = 0
  #doneBytes = 0
  #ahead = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  finished(bytes: number): void {
    this.#done++
    this.#doneBytes += bytes
  }

  get ahead(): number {
    const nowMs = this.#clock.monotonicMs()
    const passedMs = nowMs - this.#startMs
    if (passedMs >= windowMs) {
      const fitting = (maxAheadBytes * this.#done) / Math.max(1, this.#doneBytes)
      this.#ahead = Math.floor(Math.min(maxAhead, fitting, (this.#done * windowMs) / passedMs))
      this.#startMs = nowMs
      this.#done = 0
      this.#doneBytes = 0
    }
    return this.#ahead
  }
}
