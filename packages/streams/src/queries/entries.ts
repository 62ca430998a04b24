import type { Windowed } from '../formats.ts'
import { type Id, timeOf } from '../state/ids.ts'
import { keyOf, readTime } from '../state/rows.ts'
import type { StoreSpec } from '../state/store-spec.ts'

/** Type of the key in queries. For windowed tables, it is the key without its window. */
export type PlainKey<K> = K extends Windowed<infer P> ? P : K

export interface Entry<K, V> {
  readonly key: K
  readonly value: V
  readonly timestampMs: number
}

/** An entry of the state, with its value as bytes. */
export interface StoredEntry {
  readonly key: Id
  /** Null in tables without windows. */
  readonly window: { readonly start: number; readonly end: number } | null
  readonly value: Buffer
  readonly timestampMs: number
}

export function storedEntry(spec: StoreSpec, id: Id, stored: Buffer): StoredEntry {
  return { ...splitId(spec, id), value: stored.subarray(8), timestampMs: readTime(stored) }
}

/** The key and the window of which an id consists. */
export function splitId(spec: StoreSpec, id: Id): Pick<StoredEntry, 'key' | 'window'> {
  if (spec.kind === 'key-value') return { key: id, window: null }
  return { key: id.slice(8, spec.kind === 'window' ? undefined : -16), window: windowOf(spec, id) }
}

/** The window that an id belongs to. */
export function windowOf({ kind, sizeMs = 0 }: StoreSpec, id: Id): { start: number; end: number } {
  if (kind === 'session') return { start: timeOf(id, id.length - 8), end: timeOf(id, id.length - 16) }
  const start = timeOf(id, kind === 'window' ? 0 : id.length - 16)
  return { start, end: start + sizeMs }
}

/** Whether an entry's window touches a period. An entry without a window belongs to every period. */
export function overlaps(
  { window }: Pick<StoredEntry, 'window'>,
  period: { fromMs: number; toMs: number },
): boolean {
  return window === null || (window.end >= period.fromMs && window.start <= period.toMs)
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

export function decodeValue({ value: format, resultOf }: StoreSpec, bytes: Buffer): unknown {
  const stored = format.deserialize(bytes, 0, bytes.length)
  return resultOf === undefined ? stored : resultOf(stored)
}
