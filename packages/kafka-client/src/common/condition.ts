import type { Clock } from '@vivarium/platform'

/**
 * A condition variable. Code that changes the state calls `notify`, and waiters then check their predicates
 * again.
 */
export class Condition {
  readonly #clock: Clock
  #changed: PromiseWithResolvers<void> | null = null

  constructor(clock: Clock) {
    this.#clock = clock
  }

  notify(): void {
    this.#changed?.resolve()
    this.#changed = null
  }

  /** Resolves to true as soon as `isMet` returns true, or to false after `timeoutMs`. */
  async until(isMet: () => boolean, timeoutMs?: number): Promise<boolean> {
    if (isMet()) return true
    let hasTimedOut = false
    const expire = () => {
      hasTimedOut = true
      this.notify()
    }
    const timer = timeoutMs === undefined ? null : this.#clock.after(timeoutMs, expire)
    do {
      this.#changed ??= Promise.withResolvers()
      await this.#changed.promise
    } while (!isMet() && !hasTimedOut)
    timer?.cancel()
    return isMet()
  }
}
