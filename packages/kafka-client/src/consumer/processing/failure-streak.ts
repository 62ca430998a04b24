import type { Clock, Timer } from '@vivarium/platform'

/** This many records that fail without a success in between suggest an outage, rather than bad records. */
const longStreak = 500
const intervalMs = 100

/**
 * Slows down first attempts while all of them fail. A failing record gives up its slot, so during an outage a consumer
 * would otherwise run its whole backlog into the retries, and then into the dead letter queue.
 */
export class FailureStreak {
  readonly #clock: Clock
  readonly #onAdmission: () => void
  #length = 0
  #timer: Timer | null = null

  constructor(clock: Clock, onAdmission: () => void) {
    this.#clock = clock
    this.#onAdmission = onAdmission
  }

  get admitsNewRecord(): boolean {
    return this.#timer === null
  }

  get isLong(): boolean {
    return this.#length >= longStreak
  }

  firstAttemptBegan(): void {
    if (!this.isLong) return
    this.#timer ??= this.#clock.after(intervalMs, () => {
      this.#timer = null
      this.#onAdmission()
    })
  }

  firstAttemptFailed(): void {
    this.#length++
  }

  end(): void {
    this.#length = 0
    this.#timer?.cancel()
    this.#timer = null
  }
}
