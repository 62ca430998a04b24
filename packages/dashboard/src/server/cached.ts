/**
 * After a load, the next one waits ten times as long as this one took, so that open pages keep nobody busy.
 */
const restPerLoad = 10
const minFreshMs = 2_000
/** Requests wait for a new value if loading it takes no longer than this. */
const quickMs = 200
/** Otherwise they get the stale value for this long, while it is loaded again. */
const staleForMs = 60_000

/** A value that is costly to load in a large cluster, and that all requests share. */
export class Cached<T> {
  readonly #load: () => Promise<T>
  #last: { value: T; freshUntilMs: number; usableUntilMs: number } | null = null
  #loading: Promise<T> | null = null

  constructor(load: () => Promise<T>) {
    this.#load = load
  }

  get(): Promise<T> {
    const nowMs = performance.now()
    const last = this.#last
    if (last !== null && nowMs < last.freshUntilMs) return Promise.resolve(last.value)
    this.#loading ??= this.#reload(nowMs)
    if (last === null || nowMs >= last.usableUntilMs) return this.#loading
    // The next request loads again, and gets the error.
    this.#loading.catch(() => {
      this.#last = null
    })
    return Promise.resolve(last.value)
  }

  async #reload(startMs: number): Promise<T> {
    try {
      const value = await this.#load()
      const tookMs = performance.now() - startMs
      const freshUntilMs = startMs + tookMs + Math.max(minFreshMs, tookMs * restPerLoad)
      this.#last = { value, freshUntilMs, usableUntilMs: freshUntilMs + (tookMs > quickMs ? staleForMs : 0) }
      return value
    } finally {
      this.#loading = null
    }
  }
}
