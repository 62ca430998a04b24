/** Brokers that are added or restarted together cause only one rebalance. */
const settleMs = 60_000

/** Decides when to rebalance unattended, and which brokers to give up. Pure. */
export class AutoRebalance {
  /** Brokers that have been down for too long. */
  dead: readonly number[] = []
  #downSinceMs = new Map<number, number>()
  #members = ''
  #dueMs = Number.POSITIVE_INFINITY

  /** Whether the brokers have changed since the last rebalance. It is false while a broker is down that may still return. */
  isDue(live: readonly number[], down: readonly number[], nowMs: number, timeoutMs: number): boolean {
    this.#downSinceMs = new Map(down.map(id => [id, this.#downSinceMs.get(id) ?? nowMs]))
    this.dead = down.filter(id => nowMs - this.#downSinceMs.get(id)! >= timeoutMs)
    if (live.join() !== this.#members) this.#dueMs = nowMs + Math.min(settleMs, timeoutMs)
    this.#members = live.join()
    return nowMs >= this.#dueMs && this.dead.length === down.length
  }

  noteStarted(): void {
    this.#dueMs = Number.POSITIVE_INFINITY
  }
}
