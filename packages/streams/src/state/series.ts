import { partitionPoint } from '@vivarium/platform/internal/base'
import type { Format } from '../formats.ts'
import { type Id, timeId, timeOf } from './ids.ts'
import { readTime, timestamped } from './rows.ts'
import type { StateStore } from './state-store.ts'
import type { StoreSpec } from './store-spec.ts'

/** Something that belongs to a key and a time: a window, a session, or a record buffered for a join. */
export interface Item {
  /** A window's start, a session's end, a record's time. */
  readonly timeMs: number
  /** Distinguishes items with the same time: a session's start, a record's sequence number. */
  readonly tail: number
  value: unknown
  timestampMs: number
}

/** Identifies an item of the key `id`. */
export interface ItemName extends Pick<Item, 'timeMs' | 'tail'> {
  readonly id: Id
}

interface Series {
  /** Sorted by time, then tail. */
  items: Item[]
}

const shortestBucketMs = 60_000
/** The one bucket of a store that is ordered by key. It follows all time buckets, so it never expires with them. */
const onlyBucket = 2 ** 52
/** A flush looks at this many entries of such a store for expired ones, and at two more for each that it writes. */
const minPurgeSize = 1_000

/**
 * Stores a time-ordered series of items per key, and caches the items as objects. The underlying store groups
 * items into time buckets, so that expired items can be deleted together. Reading a key visits every bucket, so a
 * store that can cover any period is ordered by key instead, and deletes its expired items one by one.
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
  /** The length of the longest series that was loaded. Evicting it all the time would only load it again. */
  #longest = 0
  /** The starts of the buckets in the store. Asking the store for each key would be slow. */
  readonly #buckets: Set<number>
  #isComplete: boolean
  #sweptMs = Number.NEGATIVE_INFINITY
  /** The time at which the last pass over a store that is ordered by key began, and the id at which it continues. */
  #purge: { beganMs: number; from: Id | null } = { beganMs: 0, from: null }

  constructor(store: StateStore) {
    this.#store = store
    this.#value = store.spec.value
    this.#retentionMs = store.spec.retentionMs
    this.#bucketMs = bucketSizeMs(this.#retentionMs)
    this.#buckets = new Set(store.buckets().map(id => timeOf(id, 0)))
    this.#isComplete = this.#buckets.size === 0
    if (store.spec.isOrderedByKey) this.#mergeBuckets()
  }

  /** Moves the items that an earlier release has stored in time buckets. */
  #mergeBuckets(): void {
    const only = timeId(onlyBucket)
    for (const [id, stored] of this.#store.inBatches('', only)) this.#store.put(only + id.slice(8), stored)
    if (this.#buckets.values().some(startMs => startMs < onlyBucket)) this.#store.expireBefore(only)
    this.#buckets.clear()
    this.#buckets.add(onlyBucket)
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

  /** Returns an item, even if it is about to expire. */
  find({ id, timeMs, tail }: ItemName): Item | undefined {
    const { items } = this.#seriesOf(id)
    const wanted = { timeMs, tail }
    const item = items[partitionPoint(items.length, i => isBehind(wanted, items[i]!))]
    return item?.timeMs === timeMs && item.tail === tail ? item : undefined
  }

  /**
   * Yields the items from `fromMs` on in no order, without caching them, and skips the time buckets that begin
   * after `untilMs()`. The store must not change meanwhile.
   */
  *scan(fromMs: number, untilMs: () => number): Generator<ItemName & { read(): unknown }> {
    this.#write(Number.NEGATIVE_INFINITY)
    for (const startMs of this.#bucketsInOrder()) {
      const bucket = timeId(startMs)
      if (startMs > untilMs()) return
      if (startMs + this.#bucketMs <= fromMs) continue
      for (const [id, stored] of this.#store.scan(bucket, `${bucket}\u{ffff}`)) {
        const timeMs = timeOf(id, id.length - 16)
        const read = () => this.#value.deserialize(stored, 8, stored.length)
        if (timeMs >= fromMs) yield { id: id.slice(8, -16), timeMs, tail: timeOf(id, id.length - 8), read }
      }
    }
  }

  /** Empties the cache if it is full. Items that were returned earlier must not be used afterwards. */
  trim(): void {
    if (!this.#store.exceedsCache(this.#cached + this.#series.size) || this.#cached <= 2 * this.#longest)
      return
    this.#write(Number.NEGATIVE_INFINITY)
    this.#forget()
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
    const changeCount = this.#dirty.size
    this.#write(oldestMs)
    if (this.#store.spec.isOrderedByKey) this.#purgeSome(oldestMs, minPurgeSize + 2 * changeCount)
    else this.#expireBuckets(oldestMs)
    const isFull = () => this.#store.exceedsCache(this.#cached + this.#series.size)
    if (isFull() || oldestMs - this.#sweptMs > this.#retentionMs) this.#sweep(oldestMs)
    // Reloading keys from the store is slow, so they are evicted only when memory is short.
    if (isFull()) this.#forget()
  }

  #expireBuckets(oldestMs: number): void {
    const bucket = this.#bucketOf(oldestMs)
    if (bucket > 0) this.#store.expireBefore(timeId(bucket))
    for (const startMs of this.#buckets) if (startMs < bucket) this.#buckets.delete(startMs)
  }

  /** Continues a pass that deletes expired items. The next pass begins when time has advanced by the retention. */
  #purgeSome(oldestMs: number, count: number): void {
    // Time also goes back, when it returns from the future.
    if (this.#purge.from === null && Math.abs(oldestMs - this.#purge.beganMs) > this.#retentionMs)
      this.#purge = { beganMs: oldestMs, from: timeId(onlyBucket) }
    if (this.#purge.from === null) return
    const entries = this.#store.scan(this.#purge.from, '\u{ffff}').take(count)
    const ids = Array.from(entries, ([id]) => id)
    for (const id of ids) if (timeOf(id, id.length - 16) < oldestMs) this.#store.put(id, null)
    this.#purge.from = ids.length < count ? null : `${ids.at(-1)}\0`
  }

  #write(oldestMs: number): void {
    for (const id of this.#removed) this.#store.put(id, null)
    this.#removed = []
    for (const [item, key] of this.#dirty) {
      if (item.timeMs < oldestMs) continue
      this.#buckets.add(this.#bucketOf(item.timeMs))
      this.#store.put(this.#idOf(key, item), timestamped(this.#value.serialize(item.value), item.timestampMs))
    }
    this.#dirty.clear()
  }

  #forget(): void {
    this.#series.clear()
    this.#cached = 0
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
      this.#longest = Math.max(this.#longest, series.items.length)
    }
    return series
  }

  /** Reads a key's items from every time bucket. */
  #load(key: Id): Item[] {
    const items: Item[] = []
    for (const bucket of this.#bucketsInOrder().map(timeId)) {
      for (const [id, stored] of this.#store.itemsOf(bucket + key)) {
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

  #bucketsInOrder(): number[] {
    return [...this.#buckets].sort((a, b) => a - b)
  }

  #bucketOf(ms: number): number {
    return bucketOf(this.#store.spec, ms)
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

/** Returns the start of the bucket that holds the items of a time. */
export function bucketOf({ retentionMs, isOrderedByKey }: StoreSpec, timeMs: number): number {
  const sizeMs = bucketSizeMs(retentionMs)
  return isOrderedByKey ? onlyBucket : Math.floor(timeMs / sizeMs) * sizeMs
}

function isBehind(a: Omit<ItemName, 'id'>, b: Omit<ItemName, 'id'>): boolean {
  return a.timeMs > b.timeMs || (a.timeMs === b.timeMs && a.tail > b.tail)
}

/** Index of the first item whose time is not before `timeMs`. */
export function firstFrom(items: readonly Item[], timeMs: number): number {
  return partitionPoint(items.length, i => items[i]!.timeMs < timeMs)
}
