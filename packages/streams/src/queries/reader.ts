import { type Id, idOf, timeId, timeOf } from '../state/ids.ts'
import { idMaker } from '../state/rows.ts'
import type { StateStore } from '../state/state-store.ts'
import type { StoreSpec } from '../state/store-spec.ts'
import type { Task } from '../task.ts'
import {
  decodeEntry,
  decodeValue,
  overlaps,
  type PlainKey,
  type StoredEntry,
  storedEntry,
} from './entries.ts'
import { type Page, type PageOptions, pageOf, pageQueryOf, readPage } from './pages.ts'

export interface ReadRange {
  /** Omits windows that end before this time. */
  fromMs?: number
  /** Omits windows that start after this time. */
  toMs?: number
  /** Maximum number of entries to return. */
  limit?: number
}

/** Returns a task's store, with the changes that its caches hold. */
export function currentStore(task: Task, { name }: StoreSpec): StateStore {
  const store = task.flush().find(({ spec }) => spec.name === name)
  if (store === undefined) throw new TypeError(`this task has no store named '${name}'`)
  return store
}

/** Returns the entries of a store, of one key or of all. */
export function readEntries(store: StateStore, key: Id | undefined, range: ReadRange = {}): StoredEntry[] {
  const { fromMs = 0, toMs = Number.MAX_SAFE_INTEGER, limit = Number.POSITIVE_INFINITY } = range
  const entries: StoredEntry[] = []
  const isOneKeysWindows = store.spec.kind === 'window' && key !== undefined
  for (const entry of isOneKeysWindows ? windowsOf(store, key, fromMs, toMs) : scan(store, store.spec, key)) {
    if (!overlaps(entry, { fromMs, toMs })) continue
    entries.push(entry)
    if (entries.length >= limit) break
  }
  return entries
}

/** A store can have a week of short windows, so this visits only those in the period, and seeks only across gaps. */
function* windowsOf(store: StateStore, key: Id, fromMs: number, toMs: number): Generator<StoredEntry> {
  const { spec } = store
  let prefix = store.firstBucketFrom(timeId(Math.floor(Math.max(0, fromMs - spec.sizeMs!))))
  while (prefix !== undefined && timeOf(prefix, 0) <= toMs) {
    const stored = store.get(prefix + key)
    if (stored !== null) yield storedEntry(spec, prefix + key, stored)
    const next = timeId(timeOf(prefix, 0) + spec.advanceMs!)
    prefix = stored === null ? store.firstBucketFrom(next) : next
  }
}

function* scan(store: StateStore, spec: StoreSpec, wanted: Id | undefined): Generator<StoredEntry> {
  if (spec.kind === 'key-value' && wanted !== undefined) {
    const stored = store.get(wanted)
    if (stored !== null) yield storedEntry(spec, wanted, stored)
    return
  }
  if (spec.kind === 'key-value') {
    for (const [id, stored] of store.scan('', '\u{ffff}')) yield storedEntry(spec, id, stored)
    return
  }
  // Windows are sorted by time first, then by key.
  for (const prefix of store.buckets()) {
    const [from, to] =
      wanted === undefined ? [prefix, `${prefix}\u{ffff}`] : [prefix + wanted, `${prefix + wanted}\u{ffff}`]
    for (const [id, stored] of store.scan(from, to)) {
      const entry = storedEntry(spec, id, stored)
      if (wanted === undefined || entry.key === wanted) yield entry
    }
  }
}

/** Reads a table of a task in the same thread. */
export interface TableReader<K, V> {
  /**
   * Returns a key's current value. For a windowed table, returns the value of the newest window, or of the
   * window that contains `atMs`.
   */
  get(key: PlainKey<K>, options?: { atMs?: number }): V | null
  /** All entries, or those of one key, which can have several in windowed tables. */
  entries(key?: PlainKey<K>, range?: ReadRange): { key: K; value: V; timestampMs: number }[]
  /** One page of the entries in a range of keys, or with a prefix. */
  page(options?: PageOptions<K>): Page<K, V>
}

export function openReader<K, V>(task: Task, spec: StoreSpec): TableReader<K, V> {
  const entries = (key?: PlainKey<K>, range?: ReadRange) =>
    readEntries(
      currentStore(task, spec),
      key === undefined ? undefined : idOf(spec.key.serialize(key)),
      range,
    )
  const decode = ({ value }: StoredEntry) => decodeValue(spec, value) as V
  return {
    get: (key, { atMs } = {}) => {
      const found = entries(key, atMs === undefined ? {} : { fromMs: atMs, toMs: atMs })
      return found.length === 0 ? null : decode(found.at(-1)!)
    },
    entries: (key, range) => entries(key, range).map(entry => decodeEntry<K, V>(spec, entry)),
    page: (options = {}) => {
      const query = pageQueryOf(options, idMaker(spec.key))
      return pageOf(spec, readPage(currentStore(task, spec), query), query)
    },
  }
}

export const notMaterialized =
  'this table is not materialized, so it cannot be queried; query the tables it is derived from, or materialize it with toTable'
