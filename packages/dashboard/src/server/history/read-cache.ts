/**
 * A cached result expires if it has not been requested for this long. An open page polls at a shorter
 * interval, so the results that the page uses stay cached.
 */
const idleMs = 120_000

/**
 * Remembers the results of reads for as long as a page keeps asking for them. Concurrent requests share one
 * read, and a failed read is forgotten, so that the next request tries again.
 */
export class ReadCache<T> {
  readonly #maxEntries: number
  /** The least recently used entry comes first. */
  readonly #entries = new Map<string, { result: Promise<T>; expiry: ReturnType<typeof setTimeout> }>()

  constructor(maxEntries: number) {
    this.#maxEntries = maxEntries
  }

  get(key: string, read: () => Promise<T>): Promise<T> {
    const known = this.#entries.get(key)?.result
    const result = known ?? read()
    this.#forget(key)
    this.#entries.set(key, { result, expiry: setTimeout(() => this.#forget(key), idleMs).unref() })
    if (this.#entries.size > this.#maxEntries) this.#forget(this.#entries.keys().next().value!)
    if (known === undefined) result.catch(() => this.#forget(key))
    return result
  }

  #forget(key: string): void {
    clearTimeout(this.#entries.get(key)?.expiry)
    this.#entries.delete(key)
  }
}
