import type { Cluster } from '@vivarium/kafka-client'
import { partitionKey } from '@vivarium/kafka-protocol/internal'
import type { RecordEvent, RecordQuery, RecordView } from '../../api/records.ts'
import { offsetsByKey } from '../topics/partition-offsets.ts'
import type { OffsetRange } from './read-offset-ranges.ts'
import { columnsAt, fieldAt, type ScannedRecord, textOfField } from './record.ts'
import type { Chunk, Scan } from './scan.ts'
import { TimeMerge } from './time-merge.ts'

const defaultLimit = 100
/** Longer keys and values are loaded when the user opens the record. */
const listedBytes = 4096
const listedFieldLength = 400
const progressIntervalMs = 200
/** A search first reads at least this many records of each partition. */
const firstSearchStretch = 500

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
    const { from, sort, descending } = this.#query
    const { problem, stretches } = this.#scan.ranges
    if (problem !== null) yield { error: problem }
    const fullRoom = this.#room
    if (from === 'live') yield* this.#tail()
    else if (sort !== '') yield* this.#top(stretches, sort, descending === 'true')
    else if (from === 'newest') yield* this.#backwards()
    else yield* this.#merged(stretches, false)
    yield* this.#report()
    const { hint } = this.#scan.filter
    if (this.#room === fullRoom && this.#notice === null && hint !== null) yield { notice: hint }
    yield { finished: this.#room <= 0 ? 'limit' : 'end' }
  }

  async *#tail(): AsyncGenerator<RecordEvent> {
    yield* this.#report()
    for await (const chunk of this.#scan.read(this.#signal)) {
      yield* this.#list(chunk.records.map(record => this.#view(record)))
      yield* this.#eventsOf(chunk)
    }
  }

  async *#backwards(): AsyncGenerator<RecordEvent> {
    const { stretches } = this.#scan.ranges
    const { end } = this.#query
    const endOf = end === undefined ? null : await offsetsByKey(this.#cluster, stretches, end)
    const middle = (range: OffsetRange) =>
      Math.max(range.offset, Math.min(range.end, endOf?.get(partitionKey(range)) ?? range.end))
    // A late record has a timestamp within the time range, but is stored after the offset that corresponds to
    // the range's end. Late records are rare, so the log after that offset is read last.
    const inTime = stretches.map(range => ({ ...range, end: middle(range) }))
    const late = stretches.map(range => ({ ...range, offset: middle(range) }))
    yield* this.#merged(inTime, true)
    yield* this.#merged(late, true)
  }

  async *#merged(ranges: readonly OffsetRange[], isNewestFirst: boolean): AsyncGenerator<RecordEvent> {
    const merge = new TimeMerge(ranges, {
      isNewestFirst,
      firstStretch: this.#scan.filter.isEmpty ? this.#room : Math.max(this.#room, firstSearchStretch),
      read: stretches => this.#scan.read(this.#signal, stretches),
      convert: record => this.#view(record),
    })
    while (this.#room > 0 && !merge.isAtEnd) {
      for await (const chunk of merge.refill(this.#room)) yield* this.#eventsOf(chunk)
      yield* this.#list(merge.take(this.#room))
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
