const minBytes = 256 * 1024
/**
 * The budget is halved when a fetch round trip takes this much longer than the follower's fastest round trip.
 */
const maxDelayMs = 50

/**
 * Limits how many bytes of a fetch response go to partitions on which the follower is catching up.
 *
 * The follower's in-sync partitions share the same responses and network link, and producers wait for these
 * partitions. The budget therefore shrinks when round-trip times grow, as in delay-based congestion control.
 * This class does no I/O.
 */
export class CatchUpBudget {
  bytes = minBytes
  #fastestMs = Number.POSITIVE_INFINITY
  /**
   * The time at which the last fetch response was sent. Null if that response contained no catch-up records.
   */
  #sentMs: number | null = null
  #isUsedUp = false

  responded(sizeBytes: number, nowMs: number): void {
    this.#sentMs = sizeBytes > 0 ? nowMs : null
    this.#isUsedUp = sizeBytes >= this.bytes
  }

  /**
   * Adjusts the budget to the measured round-trip time. Call this when the follower's next fetch request
   * arrives.
   */
  requested(nowMs: number): void {
    if (this.#sentMs === null) return
    const roundTripMs = nowMs - this.#sentMs
    this.#sentMs = null
    this.#fastestMs = Math.min(this.#fastestMs, roundTripMs)
    if (roundTripMs > this.#fastestMs + maxDelayMs) this.bytes = Math.max(minBytes, this.bytes / 2)
    else if (this.#isUsedUp) this.bytes *= 1.1
  }
}
