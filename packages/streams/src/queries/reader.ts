import type { Windowed } from '../formats.ts'
import { type Id, idOf, timeOf } from '../state/ids.ts'
import { keyOf, readTime } from '../state/rows.ts'
import type { StateStore } from '../state/state-store.ts'
import type { StoreSpec } from '../state/store-spec.ts'
import type { Task } from '../task.ts'

/** Type of the key in queries. For windowed tables, it is the key without its window. */
export type PlainKey<K> = K extends Windowed<infer P> ? P : K

/** An entry of the state, with its value as bytes. */
export interface StoredEntry {
  readonly key: Id
  /** Null in tables without windows. */
  readonly window: { readonly start: number; readonly end: number } | null
  readonly value: Buffer
  readonly timestampMs: number
}

export interface ReadRange {
  /** Omits windows that end before this time. */
  fromMs?: number
  /** Omits windows that start after this time. */
  toMs?: number
  /** Maximum number of entries to return. */
  limit?: number
}

/** Returns the current entries of a table in a task, of one key or of all. */
export function readEntries(
  task: Task,
  spec: StoreSpec,
  key: Id | undefined,
  range: ReadRange = {},
): StoredEntry[] {
  const store = task.flush().find(candidate => candidate.spec.name === spec.name)
  if (store === undefined) throw new TypeError(`this task has no store named '${spec.name}'`)
  const { fromMs = 0, toMs = Number.MAX_SAFE_INTEGER, limit = Number.POSITIVE_INFINITY } = range
  const entries: StoredEntry[] = []
  for (const entry of scan(store, spec, key)) {
    if (entry.window !== null && (entry.window.end < fromMs || entry.window.start > toMs)) continue
    entries.push(entry)
    if (entries.length >= limit) break
  }
  return entries
}

function* scan(store: StateStore, spec: StoreSpec, wanted: Id | undefined): Generator<StoredEntry> {
  if (spec.kind === 'key-value' && wanted !== undefined) {
    const stored = store.get(wanted)
    if (stored !== null) yield entryOf(wanted, null, stored)
    return
  }
  if (spec.kind === 'key-value') {
    for (const [id, stored] of store.scan('', '\u{ffff}')) yield entryOf(id, null, stored)
    return
  }
  // Windows are sorted by time first, then by key.
  const tail = spec.kind === 'window' ? 0 : 16
  for (const prefix of store.buckets()) {
    const [from, to] =
      wanted === undefined ? [prefix, `${prefix}\u{ffff}`] : [prefix + wanted, `${prefix + wanted}\u{ffff}`]
    for (const [id, stored] of store.scan(from, to)) {
      const key = id.slice(8, id.length - tail)
      if (wanted === undefined || key === wanted) yield entryOf(key, windowOf(spec, id), stored)
    }
  }
}

/** The window that an id belongs to. */
export function windowOf({ kind, sizeMs = 0 }: StoreSpec, id: Id): { start: number; end: number } {
  if (kind === 'session') return { start: timeOf(id, id.length - 8), end: timeOf(id, id.length - 16) }
  const start = timeOf(id, kind === 'window' ? 0 : id.length - 16)
  return { start, end: start + sizeMs }
}

function entryOf(key: Id, window: StoredEntry['window'], stored: Buffer): StoredEntry {
  return { key, window, value: stored.subarray(8), timestampMs: readTime(stored) }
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
}

export function openReader<K, V>(task: Task, spec: StoreSpec): TableReader<K, V> {
  const entries = (key?: PlainKey<K>, range?: ReadRange) =>
    readEntries(task, spec, key === undefined ? undefined : idOf(spec.key.serialize(key)), range)
  const decode = ({ value }: StoredEntry) => decodeValue(spec, value) as V
  return {
    get: (key, { atMs } = {}) => {
      const found = entries(key, atMs === undefined ? {} : { fromMs: atMs, toMs: atMs })
      return found.length === 0 ? null : decode(found.at(-1)!)
    },
    entries: (key, range) => entries(key, range).map(entry => decodeEntry<K, V>(spec, entry)),
  }
}

/** An entry with its key and value as objects. */
export function decodeEntry<K, V>(
  spec: StoreSpec,
  { key, window, value, timestampMs }: Omit<StoredEntry, 'value'> & { value: Buffer | null },
) {
  const plain = keyOf(spec.key, key)
  const full = window === null ? plain : ({ key: plain, ...window } satisfies Windowed<unknown>)
  const decoded = value === null ? null : decodeValue(spec, value)
  return { key: full as K, value: decoded as V, timestampMs }
}

function decodeValue({ value: format, resultOf }: StoreSpec, bytes: Buffer): unknown {
  const stored = format.deserialize(bytes, 0, bytes.length)
  return resultOf === undefined ? stored : resultOf(stored)
}

export const notMaterialized =
  'this table is not materialized, so it cannot be queried; query the tables it is derived from, or materialize it with toTable'
