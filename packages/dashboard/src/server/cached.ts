/**
 * A value stays fresh for ten times as long as it took to load, so that polling pages add little load to the
 * cluster.
 */
const restPerLoad = 10
const minFreshMs = 2_000
/** If loading takes no longer than this, requests wait for the new value. */
const quickMs = 200
/** If loading is slow, requests get the stale value for up to this long while it is reloaded. */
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
