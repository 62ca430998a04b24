import { type Format, text } from '../formats.ts'
import { bytesOf, type Id, idOf, timeId, timeOf } from './ids.ts'
import type { StateStore } from './state-store.ts'

/** A row as its operator sees it. */
export interface Entry {
  /** null: the row does not exist. */
  value: unknown
  timestampMs: number
  isDirty: boolean
}

/** Rows whose ids have the same prefix: a whole table, or one window. */
export interface Bucket {
  readonly prefix: Id
  readonly entries: Map<Id, Entry>
  /** Whether all rows of the state are also here. */
  isComplete: boolean
}

const ascii = /^[\0-\x7f]*$/

/** Returns a function that converts keys to ids. Most keys are short strings, whose ids are equal to them. */
export function idMaker(key: Format<unknown>): (value: unknown) => Id {
  if (key === text)
    return value =>
      typeof value === 'string' && ascii.test(value) ? value : idOf(text.serialize(value as string))
  return value => idOf(key.serialize(value))
}

export function keyOf(format: Format<unknown>, id: Id): unknown {
  const bytes = bytesOf(id)
  return format.deserialize(bytes, 0, bytes.length)
}

/**
 * A table's rows with the time of their last change. Rows are cached as objects between commits, so a row
 * that changes a thousand times is written only once.
 */
export class Rows {
  readonly #store: StateStore
  readonly #value: Format<unknown>
  readonly #isStrict: boolean
  readonly #buckets = new Map<Id, Bucket>()
  #dirty: { id: Id; entry: Entry }[] = []
  #cached = 0
  #wasEmpty: boolean
  /** The buckets before this prefix may have rows that are not cached. */
  #evictedBefore: Id = ''

  /** With `isStrict`, a value that cannot be stored is rejected immediately instead of at the next commit. */
  constructor(store: StateStore, isStrict: boolean) {
    this.#isStrict = isStrict
    this.#store = store
    this.#value = store.spec.value
    this.#wasEmpty = store.isEmpty()
  }

  bucket(prefix: Id): Bucket {
    let bucket = this.#buckets.get(prefix)
    if (bucket === undefined) {
      bucket = { prefix, entries: new Map(), isComplete: this.#wasEmpty && prefix >= this.#evictedBefore }
      this.#buckets.set(prefix, bucket)
    }
    return bucket
  }

  entry(bucket: Bucket, id: Id): Entry {
    let entry = bucket.entries.get(id)
    if (entry !== undefined) return entry
    const stored = bucket.isComplete ? null : this.#store.get(bucket.prefix + id)
    entry =
      stored === null
        ? { value: null, timestampMs: -1, isDirty: false }
        : { value: this.#decode(stored), timestampMs: readTime(stored), isDirty: false }
    bucket.entries.set(id, entry)
    this.#cached++
    return entry
  }

  set(bucket: Bucket, id: Id, entry: Entry, value: unknown, timestampMs: number): void {
    entry.value = value
    entry.timestampMs = timestampMs
    if (this.#isStrict && value !== null) this.#encode(entry)
    if (entry.isDirty) return
    entry.isDirty = true
    this.#dirty.push({ id: bucket.prefix + id, entry })
  }

  /** Like `set`, for a value whose bytes are known. A store must not use both methods. */
  setSerialized(
    bucket: Bucket,
    id: Id,
    entry: Entry,
    value: unknown,
    bytes: Uint8Array | null,
    timestampMs: number,
  ): void {
    entry.value = value
    entry.timestampMs = timestampMs
    this.#store.put(bucket.prefix + id, value === null ? null : timestamped(bytes!, timestampMs))
  }

  /** Writes changed rows to the state, and evicts rows from the cache if it is large. */
  flush(): void {
    for (const { id, entry } of this.#dirty) {
      entry.isDirty = false
      this.#store.put(id, entry.value === null ? null : this.#encode(entry))
    }
    this.#dirty = []
    if (!this.#store.exceedsCache(this.#cached)) return
    this.#buckets.clear()
    this.#cached = 0
    this.#wasEmpty = false
  }

  /** Rows of a table from `from` up to `to`, exclusive. */
  range(from: Id, to: Id): { id: Id; value: unknown; timestampMs: number }[] {
    this.flush()
    return this.#store
      .range(from, to)
      .map(([id, stored]) => ({ id, value: this.#decode(stored), timestampMs: readTime(stored) }))
  }

  /** Rows of the windows that start from `fromMs` up to `toMs`, exclusive. */
  *windows(
    fromMs: number,
    toMs: number,
  ): Generator<{ startMs: number; id: Id; value: unknown; timestampMs: number }> {
    this.flush()
    for (const [id, stored] of this.#store.inBatches(timeId(fromMs), timeId(toMs)))
      yield {
        startMs: timeOf(id, 0),
        id: id.slice(8),
        value: this.#decode(stored),
        timestampMs: readTime(stored),
      }
  }

  /** Returns the start of the first window from `fromMs` on that has a row; null if there is none. */
  firstWindowFrom(fromMs: number): number | null {
    this.flush()
    for (const [id] of this.#store.scan(timeId(fromMs), '\u{ffff}')) return timeOf(id, 0)
    return null
  }

  /** All rows of a table. They must not change meanwhile. */
  *scan(): Generator<{ id: Id; value: unknown; timestampMs: number }> {
    this.flush()
    for (const [id, stored] of this.#store.scan('', '\u{ffff}'))
      yield { id, value: this.#decode(stored), timestampMs: readTime(stored) }
  }

  /** Deletes windows that start before a time. */
  expireBefore(startMs: number): void {
    const before = timeId(startMs)
    this.#uncacheBefore(before)
    this.#dirty = this.#dirty.filter(({ id }) => id >= before)
    this.#store.expireBefore(before)
  }

  /** Removes the windows that start before a time from the cache. */
  evictBefore(startMs: number): void {
    this.flush()
    const before = timeId(startMs)
    this.#uncacheBefore(before)
    if (before > this.#evictedBefore) this.#evictedBefore = before
  }

  #uncacheBefore(before: Id): void {
    for (const [prefix, { entries }] of this.#buckets) {
      if (prefix >= before) continue
      this.#buckets.delete(prefix)
      this.#cached -= entries.size
    }
  }

  #encode({ value, timestampMs }: Entry): Buffer {
    try {
      return timestamped(this.#value.serialize(value), timestampMs)
    } catch (cause) {
      const problem = `a value of '${this.#store.spec.name}' cannot be stored: ${(cause as Error).message}`
      // Wrap only type and range errors. Other errors keep their class, which says whether they are
      // retriable.
      throw cause instanceof TypeError || cause instanceof RangeError
        ? new TypeError(problem, { cause })
        : cause
    }
  }

  #decode(stored: Buffer): unknown {
    return this.#value.deserialize(stored, 8, stored.length)
  }
}

/** Values are stored after the time of their last change. */
export function timestamped(value: Uint8Array, timestampMs: number): Buffer {
  const stored = Buffer.allocUnsafe(8 + value.length)
  stored.writeInt32BE(Math.floor(timestampMs / 0x1_0000_0000))
  stored.writeUInt32BE(timestampMs >>> 0, 4)
  stored.set(value, 8)
  return stored
}

export function readTime(stored: Buffer): number {
  return stored.readInt32BE(0) * 0x1_0000_0000 + stored.readUInt32BE(4)
}
