/**
 * A partition counts as unavailable while the monitor has waited longer than this to read its canary record
 * back.
 */
const overdueMs = 2_000
/**
 * A grace period for the first canary record, which has to wait for topic creation, connections and a
 * producer id.
 */
const warmUpMs = 30_000

/**
 * Measures availability with the canary, which writes test records to each broker and reads them back. This
 * class keeps two counters: the number of checks, and the number of failed checks. Both counters are
 * cumulative, so the difference between any two samples gives the availability in that period. Does no I/O.
 */
export class Availability {
  /**
   * For each partition, the time since which the canary has waited for a record, or null if it is not
   * waiting.
   */
  #waitingSinceMs: (number | null)[] = []
  #hasSeenRecord = false
  #checks = 0
  #failures = 0

  /**
   * Records an attempt to write to every canary partition. `partitions` defaults to the last known partition
   * count.
   */
  noteAttempt(nowMs: number, partitions: number = this.#waitingSinceMs.length): void {
    this.#waitingSinceMs = Array.from(
      { length: partitions },
      (_, index) => this.#waitingSinceMs[index] ?? nowMs,
    )
  }

  noteArrival(partition: number): void {
    this.#waitingSinceMs[partition] = null
    this.#hasSeenRecord = true
  }

  /** Checks every partition once, and returns the totals. Call it at regular intervals. */
  check(nowMs: number): { checks: number; failures: number } {
    for (const sinceMs of this.#waitingSinceMs) {
      const waitedMs = sinceMs === null ? 0 : nowMs - sinceMs
      if (!this.#hasSeenRecord && waitedMs < warmUpMs) continue
      this.#checks++
      if (waitedMs > overdueMs) this.#failures++
    }
    return { checks: this.#checks, failures: this.#failures }
  }
}
