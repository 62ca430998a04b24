import { type Clock, sleep } from '@vivarium/platform'

/** The longest pause that a backup can request. It is well below the default timeouts of transactions. */
const maxPauseMs = 5_000
const pollMs = 2

/** Holds back new commits while a backup takes its cut, so that no transaction has only some of its commit markers. */
export class CommitPause {
  readonly #clock: Clock
  readonly #isCommitting: () => boolean
  #current: { id: number; ended: Promise<void>; end(): void } | null = null

  constructor(clock: Clock, isCommitting: () => boolean) {
    this.#clock = clock
    this.#isCommitting = isCommitting
  }

  /** Resolves when commits may continue; null while they are not paused. */
  get ended(): Promise<void> | null {
    return this.#current?.ended ?? null
  }

  /** Resolves to true once the commits in flight are complete, and to false if the pause times out first. */
  async pause(id: number, timeoutMs: number): Promise<boolean> {
    if (this.#current !== null) return false
    const { promise: ended, resolve } = Promise.withResolvers<void>()
    const end = () => {
      timer.cancel()
      this.#current = null
      resolve()
    }
    const timer = this.#clock.after(Math.max(0, Math.min(timeoutMs, maxPauseMs)), end)
    this.#current = { id, ended, end }
    while (this.ended === ended && this.#isCommitting()) await sleep(this.#clock, pollMs)
    return this.ended === ended
  }

  /** Returns whether this pause has lasted until now. */
  resume(id: number): boolean {
    if (this.#current?.id !== id) return false
    this.#current.end()
    return true
  }
}
