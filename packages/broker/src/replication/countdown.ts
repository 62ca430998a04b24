/** Waits for many writes without a promise for each. */
export class Countdown {
  readonly #onEnd: (haveSucceeded: boolean) => void
  /** `close` counts like a write, so that the count cannot reach zero while writes are being added. */
  #left = 1
  #haveSucceeded = true

  /** `onEnd` is called once, when all writes have ended and the countdown is closed. */
  constructor(onEnd: (haveSucceeded: boolean) => void) {
    this.#onEnd = onEnd
  }

  get hasEnded(): boolean {
    return this.#left === 0
  }

  /** Counts a write. Returns the function that it must call once when it ends. */
  add(): (failure: Error | null) => void {
    this.#left++
    return this.#count
  }

  /** Call after the last `add`. */
  close(): void {
    this.#count(null)
  }

  readonly #count = (failure: Error | null): void => {
    if (failure !== null) this.#haveSucceeded = false
    if (--this.#left === 0) this.#onEnd(this.#haveSucceeded)
  }
}
