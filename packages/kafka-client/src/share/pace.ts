import type { Clock } from '@vivarium/platform'

const windowMs = 100
const maxAhead = 1_000

/**
 * Counts how fast a program works, to decide how many jobs it needs in advance: as many as it finishes in a
 * tenth of a second. Slow workers get none, so that no job waits for them while others are free.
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
