const minSilenceMs = 5_000
const maxSilenceMs = 60_000
/** Timestamps that gain this much on the wall clock do not come from a clock. */
const maxDriftMs = 60_000

/**
 * Decides when the sources of a domain may follow a record from the future: when ordinary records have stopped.
 * More records from a wrong clock confirm nothing, and are not silence either.
 */
export class Silence {
  #ordinary = { timeMs: -1, atMs: 0 }
  #future = { timeMs: -1, atMs: 0 }
  /** The first future time since the last ordinary record. */
  #firstFuture: { timeMs: number; atMs: number } | null = null
  /** The longest recent pause between ordinary records. A sparse stream is not silent between its records. */
  #pauseMs = 0

  /** Takes the highest ordinary and future timestamps so far, and returns whether the future one counts. */
  observe(ordinaryMs: number, futureMs: number, nowMs: number): boolean {
    if (ordinaryMs > this.#ordinary.timeMs) {
      const pauseMs = this.#ordinary.timeMs < 0 ? 0 : nowMs - this.#ordinary.atMs
      this.#pauseMs = Math.max(pauseMs < maxSilenceMs ? pauseMs : 0, 0.9 * this.#pauseMs)
      this.#ordinary = { timeMs: ordinaryMs, atMs: nowMs }
      this.#firstFuture = null
    }
    if (futureMs !== this.#future.timeMs) this.#future = { timeMs: futureMs, atMs: nowMs }
    if (futureMs < 0) return false
    if (this.#ordinary.timeMs < 0) return true
    this.#firstFuture ??= { timeMs: futureMs, atMs: nowMs }
    const first = this.#firstFuture
    // A time that the clock has reached since would be ordinary, if its record were read now.
    const longestMs = futureMs <= nowMs ? minSilenceMs : maxSilenceMs
    const silenceMs = Math.min(Math.max(3 * this.#pauseMs, minSilenceMs), longestMs)
    if (nowMs - this.#ordinary.atMs < silenceMs) return false
    if (nowMs - this.#future.atMs >= silenceMs) return true
    // Only future records arrive. Either this machine's clock is behind, or a program invents its timestamps.
    return first.timeMs <= nowMs || futureMs - first.timeMs > nowMs - first.atMs + maxDriftMs
  }
}
