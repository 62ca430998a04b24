const maxCount = 10_000
/**
 * When handler failures outnumber successes by this many, the cause is assumed to be an outage rather than
 * individual bad jobs.
 */
const outageFailures = 3

/** Counts the failures of a worker that no successes have made up for yet. */
export class RecentFailures {
  /** The failures of first deliveries. A bad job that fails again says nothing about the other jobs. */
  ofNewJobs = 0
  #all = 0

  get suggestOutage(): boolean {
    return this.#all >= outageFailures
  }

  succeeded(): void {
    this.#all = Math.max(0, this.#all - 1)
    this.ofNewJobs = Math.max(0, this.ofNewJobs - 1)
  }

  failed(deliveries: number): void {
    this.#all = Math.min(this.#all + 1, maxCount)
    if (deliveries === 1) this.ofNewJobs = Math.min(this.ofNewJobs + 1, maxCount)
  }
}
