/**
 * A histogram of latencies, so that a long run needs little memory. The buckets are 0.1 ms wide below 1 s,
 * and 1 ms wide above 1 s.
 */
export class Latencies {
  readonly #counts = new Map<number, number>()
  count = 0
  maxMs = 0
  #sumMs = 0

  add(ms: number, times = 1): void {
    const step = ms < 1000 ? Math.round(ms * 10) / 10 : Math.round(ms)
    this.#counts.set(step, (this.#counts.get(step) ?? 0) + times)
    this.count += times
    this.#sumMs += ms * times
    this.maxMs = Math.max(this.maxMs, ms)
  }

  get meanMs(): number {
    return this.count === 0 ? 0 : this.#sumMs / this.count
  }

  /** Returns a latency percentile, given as a fraction such as 0.99. */
  percentile(share: number): number {
    let left = this.count * share
    for (const [ms, times] of [...this.#counts].sort(([a], [b]) => a - b)) {
      left -= times
      if (left <= 0) return ms
    }
    return this.maxMs
  }
}
