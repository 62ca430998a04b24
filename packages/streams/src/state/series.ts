import { partitionPoint } from '@vivarium/platform/internal/base'
import type { Format } from '../formats.ts'
import { type Id, timeId, timeOf } from './ids.ts'
import { readTime, timestamped } from './rows.ts'
import type { StateStore } from './state-store.ts'

/** Something that belongs to a key and a time: a window, a session, or a record buffered for a join. */
export interface Item {
  /** A window's start, a session's end, a record's time. */
  readonly timeMs: number
  /** Distinguishes items with the same time: a session's start, a record's sequence number. */
  readonly tail: number
  value: unknown
  timestampMs: number
}

interface Series {
  /** Sorted by time, then tail. */
  items: Item[]
}

const shortestBucketMs = 60_000

/**
 * Stores a time-ordered series of items per key, and caches the items as objects. The underlying store groups
 * items into time buckets, so that expired items can be deleted together.
 */
export class SeriesStore {
  readonly #store: StateStore
  readonly #value: Format<unknown>
  readonly #bucketMs: number
  readonly #retentionMs: number
  readonly #series = new Map<Id, Series>()
  readonly #dirty = new Map<Item, Id>()
  #removed: Id[] = []
  #cached = 0
  /** Number of items left after the last cache eviction. */
  #kept = 0
  #isAwaited: (item: Item) => boolean = () => false
  #isComplete: boolean
  #sweptMs = Number.NEGATIVE_INFINITY

  constructor(store: StateStore) {
    this.#store = store
    this.#value = store.spec.value
    this.#retentionMs = store.spec.retentionMs
    this.#bucketMs = bucketSizeMs(this.#retentionMs)
    this.#isComplete = store.isEmpty()
  }

  /** All items of a key that have not expired at `streamTimeMs`. Do not change the list. */
  of(key: Id, streamTimeMs: number): readonly Item[] {
    const { items } = this.#seriesOf(key)
    const oldestMs = streamTimeMs - this.#retentionMs + 1
    let expired = 0
    while (expired < items.length && items[expired]!.timeMs < oldestMs) {
      this.#dirty.delete(items[expired]!)
      expired++
    }
    if (expired > 0) items.splice(0, expired)
    this.#cached -= expired
    return items
  }

  /**
   * Returns the items that a step is still waiting on, as selected by `isAwaited`. Call this method when the
   * task starts. While `isAwaited` is true for an item, the store always represents that item by the same
   * object, so that the step sees changes to the item.
   */
  hold(streamTimeMs: number, isAwaited: (item: Item) => boolean): { id: Id; item: Item }[] {
    this.#isAwaited = isAwaited
    const keys = new Set(this.#store.scan('', '\u{ffff}').map(([id]) => id.slice(8, -16)))
    return [...keys].flatMap(id =>
      this.of(id, streamTimeMs)
        .filter(isAwaited)
        .map(item => ({ id, item })),
    )
  }

  add(key: Id, item: Item): void {
    const { items } = this.#seriesOf(key)
    if (items.length === 0 || !isBehind(items.at(-1)!, item)) items.push(item)
    else
      items.splice(
        partitionPoint(items.length, i => !isBehind(items[i]!, item)),
        0,
        item,
      )
    this.#cached++
    this.#dirty.set(item, key)
  }

  /** Must be called after an item's value was changed. */
  changed(key: Id, item: Item): void {
    this.#dirty.set(item, key)
  }

  remove(key: Id, item: Item): void {
    const { items } = this.#seriesOf(key)
    const at = items.lastIndexOf(item)
    if (at < 0) return
    items.splice(at, 1)
    this.#cached--
    this.#dirty.delete(item)
    this.#removed.push(this.#idOf(key, item))
  }

  /** Writes changes to the state, except for items that have expired since the last call. */
  flush(streamTimeMs: number): void {
    const oldestMs = streamTimeMs - this.#retentionMs + 1
    for (const id of this.#removed) this.#store.put(id, null)
    this.#removed = []
    for (const [item, key] of this.#dirty)
      if (item.timeMs >= oldestMs)
        this.#store.put(
          this.#idOf(key, item),
          timestamped(this.#value.serialize(item.value), item.timestampMs),
        )
    this.#dirty.clear()
    const bucket = this.#bucketOf(oldestMs)
    if (bucket > 0) this.#store.expireBefore(timeId(bucket))
    // Awaited items cannot be evicted, so the limit grows with them.
    const isFull = () => this.#cached > 2 * this.#kept && this.#store.exceedsCache(this.#cached)
    if (isFull() || oldestMs - this.#sweptMs > this.#retentionMs) this.#sweep(oldestMs)
    // Reloading keys from the store is slow, so they are evicted only when memory is short.
    if (isFull()) this.#forget()
  }

  #forget(): void {
    for (const [key, { items }] of this.#series) {
      if (items.some(this.#isAwaited)) continue
      this.#series.delete(key)
      this.#cached -= items.length
    }
    this.#kept = this.#cached
    this.#isComplete = false
  }

  /** Evicts expired items of keys that are no longer used. */
  #sweep(oldestMs: number): void {
    this.#sweptMs = oldestMs
    for (const [key, { items }] of this.#series) {
      const live = items.findIndex(({ timeMs }) => timeMs >= oldestMs)
      const expired = live < 0 ? items.length : live
      if (live < 0) this.#series.delete(key)
      else if (expired > 0) items.splice(0, expired)
      this.#cached -= expired
    }
  }

  #seriesOf(key: Id): Series {
    let series = this.#series.get(key)
    if (series === undefined) {
      series = { items: this.#isComplete ? [] : this.#load(key) }
      this.#series.set(key, series)
      this.#cached += series.items.length
    }
    return series
  }

  /**
   * Reads a key's items from every time bucket. Skips the entries of longer keys with the same prefix, which
   * are interleaved with this key's entries.
   */
  #load(key: Id): Item[] {
    const items: Item[] = []
    for (const bucket of this.#store.buckets()) {
      for (const [id, stored] of this.#store.range(bucket + key, `${bucket + key}\u{ffff}`)) {
        if (id.length !== 8 + key.length + 16) continue
        items.push({
          timeMs: timeOf(id, id.length - 16),
          tail: timeOf(id, id.length - 8),
          value: this.#value.deserialize(stored, 8, stored.length),
          timestampMs: readTime(stored),
        })
      }
    }
    return items
  }

  #bucketOf(ms: number): number {
    return Math.floor(ms / this.#bucketMs) * this.#bucketMs
  }

  #idOf(key: Id, { timeMs, tail }: Item): Id {
    return timeId(this.#bucketOf(timeMs)) + key + timeId(timeMs) + timeId(tail)
  }
}

/**
 * Each bucket covers half the retention time, so that expired entries take at most half as much space as
 * unexpired entries.
 */
export function bucketSizeMs(retentionMs: number): number {
  return Math.max(Math.floor(retentionMs / 2), shortestBucketMs)
}

function isBehind(a: Item, b: Item): boolean {
  return a.timeMs > b.timeMs || (a.timeMs === b.timeMs && a.tail > b.tail)
}

/** Index of the first item whose time is not before `timeMs`. */
export function firstFrom(items: readonly Item[], timeMs: number): number {
  return partitionPoint(items.length, i => items[i]!.timeMs < timeMs)
}
