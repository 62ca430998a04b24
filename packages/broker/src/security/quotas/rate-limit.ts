/**
 * Measures a client's usage and computes its throttle time. Usage may burst above the rate for one window;
 * beyond that, the client is throttled. This class does no I/O.
 */
export class RateLimit {
  /** Used, and not yet covered by the rate. */
  #owed = 0
  #updatedMs = Number.NEGATIVE_INFINITY

  /** Time of the last use. */
  get updatedMs(): number {
    return this.#updatedMs
  }

  /** Records `amount`, and returns the throttle time in milliseconds. */
  use(amount: number, perSecond: number, windowMs: number, nowMs: number): number {
    this.#owed = this.#left(perSecond, nowMs) + amount
    this.#updatedMs = nowMs
    return Math.max(0, Math.round((this.#owed / perSecond) * 1000 - windowMs))
  }

  /** Whether more may be used right now. */
  isOpen(perSecond: number, windowMs: number, nowMs: number): boolean {
    return this.delayMs(perSecond, windowMs, nowMs) === 0
  }

  /** How long to wait until more may be used. */
  delayMs(perSecond: number, windowMs: number, nowMs: number): number {
    const excessMs = (this.#left(perSecond, nowMs) / perSecond) * 1000 - windowMs
    return excessMs < 0 ? 0 : excessMs + 1
  }

  #left(perSecond: number, nowMs: number): number {
    const paid = ((nowMs - this.#updatedMs) / 1000) * perSecond
    return Math.max(0, this.#owed - paid)
  }
}
