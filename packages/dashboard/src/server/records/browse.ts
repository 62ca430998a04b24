import type { Cluster } from '@vivarium/kafka-client'
import type { RecordEvent, RecordQuery, RecordView } from '../../api/records.ts'
import { offsetsAt } from './ranges.ts'
import type { OffsetRange } from './read-offset-ranges.ts'
import { columnsAt, fieldAt, type ScannedRecord, textOfField } from './record.ts'
import type { Chunk, Scan } from './scan.ts'

const defaultLimit = 100
/** Longer keys and values are loaded when the user opens the record. */
const listedBytes = 4096
const listedFieldLength = 400
const progressIntervalMs = 200
/**
 * A backward search first reads this many records of each partition, and four times as many in each further
 * round.
 */
const firstStretch = 500
const longestStretch = 200_000

/** Numbers sort before texts, and records without the field last. */
type SortKey = number | bigint | string | undefined

/** Answers a request of the record browser: lists the first matches of a scan, in the requested order. */
export class Browse {
  readonly #cluster: Cluster
  readonly #scan: Scan
  readonly #query: RecordQuery
  readonly #signal: AbortSignal
  readonly #columns: ReturnType<typeof columnsAt>
  /** Records that may still be listed. */
  #room: number
  #reportedMs = Number.NEGATIVE_INFINITY
  #notice: string | null = null

  constructor(cluster: Cluster, scan: Scan, query: RecordQuery, signal: AbortSignal) {
    this.#cluster = cluster
    this.#scan = scan
    this.#query = query
    this.#signal = signal
    this.#columns = columnsAt(query.columns)
    this.#room = query.from === 'live' ? Number.POSITIVE_INFINITY : (query.limit ?? defaultLimit)
  }

  async *events(): AsyncGenerator<RecordEvent> {
    const { from, also, sort, descending } = this.#query
    const { problem, stretches } = this.#scan.ranges
    if (problem !== null) yield { error: problem }
    if (from === 'live') yield* this.#report()
    if (from !== 'live' && (sort !== '' || also !== '')) {
      // The records of several topics are only in order by time once all have been read.
      const isDescending = sort === '' ? from === 'newest' : descending === 'true'
      yield* this.#top(stretches, sort || 'timestamp', isDescending)
    } else if (from === 'newest') yield* this.#backwards()
    else yield* this.#forwards()
    yield* this.#report()
    yield { finished: this.#room <= 0 ? 'limit' : 'end' }
  }

  async *#forwards(): AsyncGenerator<RecordEvent> {
    for await (const chunk of this.#scan.read(this.#signal)) {
      yield* this.#list(chunk.records.slice(0, this.#room).map(record => this.#view(record)))
      yield* this.#eventsOf(chunk)
      if (this.#room <= 0) break
    }
  }

  /** Reads the log backwards in offset ranges of growing length. */
  async *#backwards(): AsyncGenerator<RecordEvent> {
    const { stretches } = this.#scan.ranges
    const { end, search } = this.#query
    const endOf = end === undefined ? null : await offsetsAt(this.#cluster, stretches, end)
    const middle = (range: OffsetRange) =>
      Math.max(range.offset, Math.min(range.end, endOf?.(range) ?? range.end))
    // A late record has a timestamp within the time range, but is stored after the offset that corresponds to
    // the range's end. Late records are rare, so the log after that offset is read last.
    const inTime = stretches.map(range => ({ ...range, end: middle(range) }))
    const late = stretches.map(range => ({ ...range, offset: middle(range) }))
    let length = search === '' ? this.#room : firstStretch
    for (let left of [inTime, late])
      for (; this.#room > 0; length = Math.min(length * 4, longestStretch)) {
        left = left.filter(range => range.offset < range.end)
        if (left.length === 0) break
        const part = left.map(range => ({ ...range, offset: Math.max(range.offset, range.end - length) }))
        yield* this.#top(part, 'timestamp', true)
        left = left.map((range, index) => ({ ...range, end: part[index]!.offset }))
      }
  }

  /**
   * Sorts the matching records by the field at `path`, and lists the first records. Needs little more memory
   * than the listed records occupy.
   */
  async *#top(
    stretches: readonly OffsetRange[],
    path: string,
    isDescending: boolean,
  ): AsyncGenerator<RecordEvent> {
    const field = fieldAt(path)
    const sign = isDescending ? -1 : 1
    type Ranked = { key: SortKey; offset: number }
    const order = (a: Ranked, b: Ranked) => compare(a.key, b.key, sign) || sign * (a.offset - b.offset)
    // Convert a record for display only if it is still among the best matches at the end of its chunk.
    let best: (Ranked & { view: RecordView })[] = []
    for await (const chunk of this.#scan.read(this.#signal, stretches)) {
      const last = best[this.#room - 1]
      const better = chunk.records
        .map(record => ({ key: sortKeyOf(field(record)), offset: record.metadata.offset, record }))
        .filter(record => last === undefined || order(record, last) < 0)
        .sort(order)
        .slice(0, this.#room)
        .map(({ key, offset, record }) => ({ key, offset, view: this.#view(record) }))
      if (better.length > 0) best = [...best, ...better].sort(order).slice(0, this.#room)
      yield* this.#eventsOf(chunk)
    }
    yield* this.#list(best.map(({ view }) => view))
  }

  #view(record: ScannedRecord): RecordView {
    const maxBytes = this.#query.download === 'true' ? Number.POSITIVE_INFINITY : listedBytes
    const view = record.view(maxBytes, { requestedTopic: this.#scan.topic })
    if (this.#query.columns !== '')
      view.fields = this.#columns(record).map(text => text?.slice(0, listedFieldLength) ?? null)
    return view
  }

  *#list(messages: RecordView[]): Generator<RecordEvent> {
    this.#room -= messages.length
    if (messages.length > 0) yield { messages }
  }

  *#eventsOf({ damage, ended = [] }: Chunk): Generator<RecordEvent> {
    if (damage !== undefined) yield { error: damage }
    for (const transactionEnd of ended) yield { ended: transactionEnd }
    // In a live tail, report a new notice immediately, because the next chunk may be a long time away.
    const isDue = this.#query.from === 'live' && this.#notice === null && this.#scan.filter.notice !== null
    if (isDue || performance.now() - this.#reportedMs > progressIntervalMs) yield* this.#report()
  }

  *#report(): Generator<RecordEvent> {
    this.#reportedMs = performance.now()
    const { notice } = this.#scan.filter
    if (notice !== null && notice !== this.#notice) yield { notice }
    this.#notice = notice
    yield { progress: { ...this.#scan.progress } }
  }
}

function sortKeyOf(field: unknown): SortKey {
  if (field === undefined || field === null) return undefined
  if (typeof field === 'number' || typeof field === 'bigint') return field
  if (field instanceof Date) return field.getTime()
  const text = textOfField(field)!.slice(0, listedFieldLength)
  // Parse numeric strings, because headers and the 64-bit integers in Protobuf's JSON hold numbers as text.
  return /^-?\d+$/.test(text) ? BigInt(text) : /^-?\d+\.\d+$/.test(text) ? Number(text) : text
}

function compare(a: SortKey, b: SortKey, sign: number): number {
  if (a === undefined || b === undefined) return Number(a === undefined) - Number(b === undefined)
  const byKind = Number(typeof a === 'string') - Number(typeof b === 'string')
  return sign * (byKind || Number(a > b) - Number(a < b))
}
