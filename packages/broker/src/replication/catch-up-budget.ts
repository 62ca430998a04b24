const minBytes = 256 * 1024
/** How much longer than its fastest round trip a follower's response may take. */
const maxDelayMs = 50

/**
 * Limits the records in a response for a follower's replicas that are not in sync. Producers wait for its other replicas, which share
 * that response and the network link. So the budget shrinks when round trips grow, as in delay-based congestion control. Pure.
 */
export class CatchUpBudget {
  bytes = minBytes
  #fastestMs = Number.POSITIVE_INFINITY
  /** When the last response was sent; null if it had no such records. */
  #sentMs: number | null = null
  #isUsedUp = false

  responded(sizeBytes: number, nowMs: number): void {
    this.#sentMs = sizeBytes > 0 ? nowMs : null
    this.#isUsedUp = sizeBytes >= this.bytes
  }

  /** Call when the follower's next request arrives. */
  requested(nowMs: number): void {
    if (this.#sentMs === null) return
    const roundTripMs = nowMs - this.#sentMs
    this.#sentMs = null
    this.#fastestMs = Math.min(this.#fastestMs, roundTripMs)
    if (roundTripMs > this.#fastestMs + maxDelayMs) this.bytes = Math.max(minBytes, this.bytes / 2)
    else if (this.#isUsedUp) this.bytes *= 1.1
  }
}
