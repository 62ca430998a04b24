// Reads a table in pages, in the byte order of its keys. A cursor is the id of a page's last entry, so it
// stays valid when rows change or tasks move, and the cost of a page does not depend on the pages before it.
import { decodeId, encodeId, type Id, idOf } from '../state/ids.ts'
import type { StateStore } from '../state/state-store.ts'
import type { StoreSpec } from '../state/store-spec.ts'
import { decodeEntry, type Entry, overlaps, type PlainKey, storedEntry, windowOf } from './entries.ts'

export interface PageOptions<K> {
  /** Selects the keys that begin with this text. */
  prefix?: string | undefined
  /** The first key. Keys are ordered by their bytes. */
  from?: PlainKey<K> | undefined
  /** The key before which the range ends. */
  to?: PlainKey<K> | undefined
  /** Omits windows that end before this time. */
  fromMs?: number | undefined
  /** Omits windows that start after this time. */
  toMs?: number | undefined
  /** Maximum number of entries: 100 by default, and at most 10,000. */
  limit?: number | undefined
  /** The `next` of the previous page. */
  after?: string | null | undefined
}

export interface Page<K, V> {
  readonly entries: Entry<K, V>[]
  /** The cursor for the option `after`; null on the last page. */
  readonly next: string | null
}

/** The options of a page, with keys as ids. */
export interface PageQuery {
  readonly prefix: Id
  readonly from: Id
  readonly to: Id | null
  readonly after: Id | null
  readonly fromMs: number
  readonly toMs: number
  readonly limit: number
}

/** An entry as its store has it. */
export type StoreRow = readonly [id: Id, stored: Buffer]

export const maxPageEntries = 10_000
const afterAll = '\u{ffff}'
/** The cursor of the empty key must not be an empty string, which callers would take for the end. */
const cursorMark = 'c'

/** Throws a RangeError for an invalid limit or cursor. */
export function pageQueryOf<K>(options: PageOptions<K>, idOfKey: (key: PlainKey<K>) => Id): PageQuery {
  const {
    prefix = '',
    from,
    to,
    after = null,
    fromMs = 0,
    toMs = Number.MAX_SAFE_INTEGER,
    limit = 100,
  } = options
  if (!Number.isInteger(limit) || limit < 1 || limit > maxPageEntries)
    throw new RangeError(`the limit of a page must be a whole number from 1 to ${maxPageEntries}`)
  const afterId = after === null ? null : decodeId(after.slice(1))
  if (afterId !== null && cursorOf(afterId) !== after)
    throw new RangeError(
      "'after' must be the cursor 'next' of the previous page; to start at a key, use 'from'",
    )
  return {
    prefix: idOf(Buffer.from(prefix)),
    from: from === undefined ? '' : idOfKey(from),
    to: to === undefined ? null : idOfKey(to),
    after: afterId,
    fromMs,
    toMs,
    limit,
  }
}

function cursorOf(id: Id): string {
  return cursorMark + encodeId(id)
}

/** Returns one store's rows for a page, and one more row if another page follows. */
export function readPage(store: StateStore, query: PageQuery): StoreRow[] {
  const { spec } = store
  const { prefix, after, limit } = query
  const from = [query.from, prefix, after?.slice(bucketLength(spec)) ?? ''].sort().at(-1)!
  let to = [query.to ?? afterAll, prefix + afterAll].sort()[0]!
  const isWanted = ([id, stored]: StoreRow) =>
    (after === null || compareIds(spec, id, after) > 0) && overlaps(storedEntry(spec, id, stored), query)
  let rows: StoreRow[] = []
  for (const bucket of spec.kind === 'key-value' ? [''] : store.buckets()) {
    if (from >= to) break
    if (spec.kind === 'window' && !overlaps({ window: windowOf(spec, bucket) }, query)) continue
    const found = store
      .scan(bucket + from, bucket + to)
      .filter(isWanted)
      .take(limit + 1)
    rows = firstRows(spec, [...rows, ...found], limit + 1)
    // Later time buckets can only contribute keys before the last one so far.
    if (rows.length > limit) to = rows.at(-1)![0].slice(bucket.length)
  }
  return rows
}

/** Makes a page from the rows that `readPage` has returned for each of a table's stores. */
export function pageOf<K, V>(spec: StoreSpec, rows: readonly StoreRow[], { limit }: PageQuery): Page<K, V> {
  const shown = firstRows(spec, rows, limit)
  return {
    entries: shown.map(([id, stored]) => decodeEntry<K, V>(spec, storedEntry(spec, id, stored))),
    next: rows.length > limit ? cursorOf(shown.at(-1)![0]) : null,
  }
}

function firstRows(spec: StoreSpec, rows: readonly StoreRow[], count: number): StoreRow[] {
  return rows.toSorted(([a], [b]) => compareIds(spec, a, b)).slice(0, count)
}

/** Orders ids by key and then by time, although the ids of windows begin with their time bucket. */
function compareIds(spec: StoreSpec, a: Id, b: Id): number {
  const compare = (x: Id, y: Id) => Number(x > y) - Number(x < y)
  return compare(a.slice(bucketLength(spec)), b.slice(bucketLength(spec))) || compare(a, b)
}

function bucketLength({ kind }: StoreSpec): number {
  return kind === 'key-value' ? 0 : 8
}
