import type { Changes, TaskEngine } from './engine.ts'
import type { Id } from './ids.ts'
import { KeyFilter } from './key-filter.ts'
import { SortedIds } from './sorted-ids.ts'
import type { StoreSpec } from './store-spec.ts'

/** Memory that a cached entry takes besides its key and value. */
const cachedEntryBytes = 100
const batchSize = 10_000
/** In a series, the id of an item ends with its time and its tail. */
const itemSuffixLength = 16

/** The store's share of its instance's memory. */
interface Limits {
  readonly maxCacheBytes: number
  readonly maxFilterBytes?: number
}

/**
 * A task's state store: the committed entries, overlaid with later changes. Changes reach the engine only
 * with the commit, so state and offsets advance together, and a crash loses exactly the uncommitted changes.
 */
export class StateStore {
  readonly spec: StoreSpec
  readonly #engine: TaskEngine
  readonly #limits: Limits
  readonly #filter: KeyFilter
  #changes = new Map<Id, Buffer | null>()
  #changedIds = new SortedIds()
  #expiredBefore: Id | null = null
  /** Moving average of the size of the entries that were read and written. */
  #entryBytes = 0
  #measured = 0

  /** @internal */
  constructor(spec: StoreSpec, engine: TaskEngine, limits: Limits) {
    this.spec = spec
    this.#engine = engine
    this.#limits = limits
    this.#filter = new KeyFilter({
      suffixLength: spec.kind === 'series' || spec.kind === 'session' ? itemSuffixLength : 0,
      maxBytes: () => limits.maxFilterBytes ?? 0,
      uncommittedIds: () => this.#changes.keys(),
      committedFrom: id => engine.range(spec.name, id, '\u{ffff}'),
    })
  }

  /**
   * Whether `count` cached objects would exceed the cache limit. Their memory is estimated from the size of
   * this store's entries.
   */
  exceedsCache(count: number): boolean {
    return count * (cachedEntryBytes + this.#entryBytes) > this.#limits.maxCacheBytes
  }

  #measure(id: Id, value: Buffer | null): void {
    if (value !== null)
      this.#entryBytes += (id.length + value.length - this.#entryBytes) / Math.min(++this.#measured, 1_000)
  }

  get(id: Id): Buffer | null {
    const changed = this.#changes.get(id)
    if (changed !== undefined) return changed
    if (this.#filter.lacks(this.#filter.keyOf(id))) return null
    const value = this.#engine.get(this.spec.name, id)
    if (value === null) this.#filter.missed('get')
    this.#measure(id, value)
    return value
  }

  /**
   * Returns the items of a series whose ids consist of `prefix`, a time and a tail. Skips the entries of longer
   * keys with the same prefix, which are interleaved with these items.
   *
   * @internal
   */
  itemsOf(prefix: Id): (readonly [Id, Buffer])[] {
    if (this.#filter.lacks(prefix)) return []
    // A time that is not negative begins with a zero byte, which excludes nearly all longer keys.
    const entries = this.range(prefix, prefix + (this.spec.isOrderedByKey ? '\x01' : '\u{ffff}'))
    const items = entries.filter(([id]) => id.length === prefix.length + itemSuffixLength)
    if (items.length === 0) this.#filter.missed('range')
    return items
  }

  put(id: Id, value: Buffer | null): void {
    this.#measure(id, value)
    // A clock that has returned from the future writes entries that were about to expire.
    if (this.#expiredBefore !== null && id < this.#expiredBefore) this.#expiredBefore = null
    const before = this.#changes.size
    this.#changes.set(id, value)
    if (this.#changes.size !== before) this.#changedIds.add(id)
    if (value !== null) this.#filter.add(id)
  }

  /** Entries from `from` up to `to`, exclusive, in order. */
  range(from: Id, to: Id): (readonly [Id, Buffer])[] {
    return [...this.scan(from, to)]
  }

  /** Like `range`, with only a part of the entries in memory. The store may change meanwhile. */
  *inBatches(from: Id, to: Id): Generator<readonly [Id, Buffer]> {
    for (let start = from; ; ) {
      const batch = this.scan(start, to).take(batchSize).toArray()
      yield* batch
      if (batch.length < batchSize) return
      start = `${batch.at(-1)![0]}\0`
    }
  }

  /** Like `range`, but reads only as far as the caller goes. The store must not change meanwhile. */
  *scan(from: Id, to: Id): Generator<readonly [Id, Buffer]> {
    const changed = [...this.#changedIds.between(from, to)]
      .flatMap(id => {
        const value = this.#changes.get(id)!
        return value === null ? [] : [[id, value] as const]
      })
      .reverse()
    for (const entry of this.#engine.range(this.spec.name, from, to)) {
      while (changed.length > 0 && changed.at(-1)![0] < entry[0]) yield changed.pop()!
      if (!this.#changes.has(entry[0])) yield entry
    }
    yield* changed.reverse()
  }

  /**
   * Returns the distinct time prefixes (the first eight characters) of all ids, for stores that group their
   * entries into time buckets.
   */
  buckets(): Id[] {
    const found: Id[] = []
    for (let from = ''; ; from = `${found.at(-1)}\u{ffff}`) {
      const [first] = this.#firstFrom(from)
      if (first === undefined) return found
      found.push(first.slice(0, 8))
    }
  }

  /** Returns the first of those prefixes that is not less than `from`. */
  firstBucketFrom(from: Id): Id | undefined {
    return this.#firstFrom(from)[0]?.slice(0, 8)
  }

  isEmpty(): boolean {
    return this.#firstFrom('').length === 0
  }

  /** The first id that is not less than `from`, including deleted ones. */
  #firstFrom(from: Id): Id[] {
    const [changed] = this.#changedIds.between(from, '\u{ffff}')
    for (const [id] of this.#engine.range(this.spec.name, from, '\u{ffff}'))
      return [changed !== undefined && changed < id ? changed : id]
    return changed === undefined ? [] : [changed]
  }

  /** Deletes all entries before an id, with the next commit. */
  expireBefore(id: Id): void {
    if (this.#expiredBefore === null || id > this.#expiredBefore) this.#expiredBefore = id
  }

  /** Changes to commit. The caller writes them to the engine, then calls `committed`. */
  get pending(): { changes: Changes; expiredBefore: Id | null } {
    return { changes: this.#changes, expiredBefore: this.#expiredBefore }
  }

  committed(): void {
    this.#changes = new Map()
    this.#changedIds = new SortedIds()
    this.#expiredBefore = null
    this.#filter.trim()
  }
}
