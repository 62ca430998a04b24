import { Fifo } from '@vivarium/platform'

/**
 * Orders work by key. Only the first item of each key may run, and items with different keys are independent. The
 * key null is no key, so such an item never waits.
 */
export class KeyQueues<T> {
  /** For each key with a running item, the items behind it. Most keys have none, and so need no queue. */
  readonly #behind = new Map<unknown, Fifo<T> | null>()

  /** Returns true if the item may run now. Otherwise a later call of `finish` returns it. */
  add(key: unknown, item: T): boolean {
    if (key === null) return true
    const behind = this.#behind.get(key)
    if (behind === undefined) {
      this.#behind.set(key, null)
      return true
    }
    const queue = behind ?? new Fifo<T>()
    queue.push(item)
    this.#behind.set(key, queue)
    return false
  }

  /** Ends the running item of a key. Returns the item that may run next, if there is one. */
  finish(key: unknown): T | undefined {
    const next = this.#behind.get(key)?.shift()
    if (next === undefined) this.#behind.delete(key)
    return next
  }

  /** The number of a key's items, including the running one. */
  lengthOf(key: unknown): number {
    const behind = this.#behind.get(key)
    return behind === undefined ? 0 : 1 + (behind?.length ?? 0)
  }
}
