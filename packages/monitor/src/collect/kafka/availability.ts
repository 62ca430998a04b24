/** A partition counts as unavailable while a canary record has been on its way for longer than this. */
const overdueMs = 2_000

/**
 * Counts how often the canary's partitions were available. The counters only grow, so any two samples give the
 * availability between them, even if no sample of the outage itself is read. Pure.
 */
export class Availability {
  /** For each partition, the time since which the canary has waited for a record, or null if it is not waiting. */
  #waitingSinceMs: (number | null)[] = []
  #checks = 0
  #failures = 0

  /** Notes an attempt to write to every partition. Without `partitions`, the last known number applies. */
  noteAttempt(nowMs: number, partitions: number = this.#waitingSinceMs.length): void {
    this.#waitingSinceMs = Array.from(
      { length: partitions },
      (_, index) => this.#waitingSinceMs[index] ?? nowMs,
    )
  }

  noteArrival(partition: number): void {
    this.#waitingSinceMs[partition] = null
  }

  /** Checks every partition once, and returns the totals. Call it at regular intervals. */
  check(nowMs: number): { checks: number; failures: number } {
    for (const sinceMs of this.#waitingSinceMs) {
      this.#checks++
      if (sinceMs !== null && nowMs - sinceMs > overdueMs) this.#failures++
    }
    return { checks: this.#checks, failures: this.#failures }
  }
}
