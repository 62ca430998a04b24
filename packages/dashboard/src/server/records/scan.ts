/**
 * Reads and filters the records of a topic for browsing, export and replay.
 *
 * A search may cover millions of records, some with fields that the user is not allowed to see. Records are
 * therefore streamed through the stages below. The byte search is a cheap prefilter on the stored bytes, and
 * discards most records.
 *
 *     fetch ─► transaction state ─► byte search ─► decode and mask ─► filter
 *
 * Invariants:
 * - The filter sees only masked content, and masked records bypass the byte search. Otherwise, the results or
 *   the progress counters would reveal what a masked field contains.
 * - The records of a partition are returned in offset order.
 * - Matches are yielded in bounded chunks, and the event loop gets a turn about every `sliceMs`.
 * - A corrupt batch is reported in `Chunk.damage`, and the scan continues after that batch. The same goes for
 *   records that cannot be searched because their schema is unavailable.
 */
import { setImmediate as nextTurn } from 'node:timers/promises'
import { type Cluster, DamagedRecordsError, type TopicPartition } from '@vivarium/kafka-client'
import type { RecordCursor } from '@vivarium/kafka-client/internal'
import { partitionName } from '@vivarium/kafka-protocol/internal'
import type { RecordSelection, ScanProgress, TransactionEnd } from '../../api/records.ts'
import { Decoder, type DecoderOptions } from './decoder.ts'
import { Filter } from './filter.ts'
import { LatestOffsets } from './latest-offsets.ts'
import { lengthOf, positionsIn, type Ranges, roundsAround } from './ranges.ts'
import { type OffsetRange, readOffsetRanges } from './read-offset-ranges.ts'
import { type Metadata, ScannedRecord } from './record.ts'
import { Transactions } from './transactions.ts'
import { WordFinder } from './word-finder.ts'

/** A step of a scan. It may be empty, so that callers can report progress while nothing matches. */
export interface Chunk {
  records: ScannedRecord[]
  /** Describes records that could not be read. The scan continues after them. */
  damage?: string
  /** The records that this step has looked at, whether they match or not. */
  span?: Span
  /** Only in a live tail. */
  ended?: TransactionEnd[]
}

/** Consecutive records of a partition. The times are null if there are none. */
interface Span extends TopicPartition {
  firstMs: number | null
  lastMs: number | null
  /** The offset at which reading would go on. It may be far ahead in a compacted topic. */
  nextOffset: number
}

const maxChunkRecords = 2_000
/** A scan yields to other requests after this time. */
const sliceMs = 20

/** Streams the records that match a selection, and tracks its progress. */
export class Scan {
  readonly topic: string
  readonly ranges: Ranges
  readonly filter: Filter
  readonly progress: ScanProgress
  readonly #cluster: Cluster
  readonly #selection: RecordSelection
  readonly #decoding: Omit<DecoderOptions, 'keyFormat' | 'valueFormat'>
  readonly #decoders = new Map<string, Decoder>()
  readonly #finder: WordFinder
  readonly #only: ReadonlySet<string> | null
  readonly #startMs: number
  readonly #endMs: number
  #latest: LatestOffsets | null = null
  /** Says why the first record that could not be decoded was not searched. */
  #undecoded: string | null = null
  #hasReportedUndecoded = false

  constructor(
    cluster: Cluster,
    topic: string,
    selection: RecordSelection,
    ranges: Ranges,
    decoding: Omit<DecoderOptions, 'keyFormat' | 'valueFormat'>,
  ) {
    const { from, at, start, end, only, search, latest, keyFormat, valueFormat } = selection
    this.topic = topic
    this.ranges = ranges
    this.filter = new Filter(search, selection.id)
    const passes = latest === 'true' ? 2 : 1
    this.progress = {
      scanned: 0,
      total: from === 'live' ? null : passes * lengthOf(ranges.stretches),
      bytes: 0,
    }
    this.#cluster = cluster
    this.#selection = selection
    this.#decoding = decoding
    this.#decoders.set(topic, new Decoder(topic, { ...decoding, keyFormat, valueFormat }))
    this.#finder = new WordFinder(this.filter.requiredTexts)
    this.#only =
      only === ''
        ? null
        : new Set(positionsIn(only).map(position => `${position.partition}:${position.offset}`))
    this.#startMs = Math.max(
      start ?? Number.NEGATIVE_INFINITY,
      from === 'time' ? at : Number.NEGATIVE_INFINITY,
    )
    this.#endMs = end ?? Number.POSITIVE_INFINITY
  }

  /** Yields the matches in these stretches, in the order of each partition. */
  async *read(
    signal: AbortSignal,
    stretches: readonly OffsetRange[] = this.ranges.stretches,
  ): AsyncGenerator<Chunk> {
    if (this.#selection.latest === 'true' && this.#latest === null) yield* this.#findLatest(signal)
    const own = stretches.filter(({ topic }) => topic === this.topic)
    const rounds = this.#only === null ? [stretches] : roundsAround(own, positionsIn(this.#selection.only))
    for (const round of rounds)
      for await (const chunk of this.#visit(round, signal, (cursor, metadata) =>
        this.#match(cursor, metadata),
      )) {
        if (this.#undecoded !== null && !this.#hasReportedUndecoded) {
          this.#hasReportedUndecoded = true
          yield { records: [], damage: this.#undecoded }
        }
        yield chunk
      }
  }

  #decoderOf(topic: string): Decoder {
    if (!this.#decoders.has(topic))
      this.#decoders.set(topic, new Decoder(topic, { ...this.#decoding, keyFormat: '', valueFormat: '' }))
    return this.#decoders.get(topic)!
  }

  async *#findLatest(signal: AbortSignal): AsyncGenerator<Chunk> {
    const latest = new LatestOffsets()
    const chunks = this.#visit(this.ranges.stretches, signal, ({ key }, metadata) => {
      if (key !== null && isCommitted(metadata) && this.#isInTime(metadata)) latest.add(key, metadata)
      return null
    })
    for await (const { span: _, ...chunk } of chunks) yield chunk
    this.#latest = latest
  }

  /** Producers set the timestamps, so any offset after the start may have any time. */
  #isInTime({ ts }: Metadata): boolean {
    return ts >= this.#startMs && ts < this.#endMs
  }

  #match(cursor: RecordCursor, metadata: Metadata): ScannedRecord | null | Promise<ScannedRecord | null> {
    const { buffer, keyStart, valueStart, valueEnd } = cursor
    const decoder = this.#decoderOf(metadata.topic)
    // A masked record skips the prefilter on its stored bytes. Otherwise, the progress of a search would
    // reveal whether the masked content contains the search term.
    const isMasked = decoder.isMasked(cursor)
    const mayMatch =
      isMasked ||
      this.#finder.mayMatch(cursor) ||
      this.filter.needsSample ||
      decoder.mayTransform(buffer[keyStart], buffer[valueStart])
    if (!mayMatch || !this.#isSelected(cursor, metadata)) {
      if (valueStart >= 0 && !isMasked) this.progress.bytes += valueEnd - valueStart
      return null
    }
    const stored = { key: cursor.key, value: cursor.value, headers: cursor.headers }
    const test = () => {
      const record = new ScannedRecord(metadata, decoder.decode(stored))
      const problem = record.visible.valueDecoding?.schemaProblem ?? record.visible.keyDecoding?.schemaProblem
      if (problem !== undefined && !this.filter.isEmpty)
        this.#undecoded ??= `Records of ${metadata.topic} cannot be searched, because their schema is unavailable: ${problem}. Try again later, or choose the format raw to search their bytes`
      // Count the visible size, because the stored size would reveal the length of a masked value.
      this.progress.bytes += (record.visible.stored ?? record.visible).value?.length ?? 0
      return this.filter.matches(record) ? record : null
    }
    return decoder.needsSchemas(stored) ? decoder.loadSchemas(stored).then(test) : test()
  }

  #isSelected(cursor: RecordCursor, metadata: Metadata): boolean {
    if (!this.#isInTime(metadata) || (this.#selection.committed === 'true' && !isCommitted(metadata)))
      return false
    if (this.#only !== null && !this.#only.has(`${metadata.partition}:${metadata.offset}`)) return false
    if (this.#latest === null) return true
    const { key, valueStart } = cursor
    return key !== null && valueStart >= 0 && this.#latest.has(key, metadata)
  }

  async *#visit(
    stretches: readonly OffsetRange[],
    signal: AbortSignal,
    select: (
      cursor: RecordCursor,
      metadata: Metadata,
    ) => ScannedRecord | null | Promise<ScannedRecord | null>,
  ): AsyncGenerator<Chunk> {
    const isLive = this.#selection.from === 'live'
    // A live tail cannot look ahead for transaction markers, so use read_committed, with which the brokers
    // withhold records until their transaction has ended.
    const isReadCommitted = isLive && this.#selection.committed === 'true'
    const options = { isReadCommitted, findAdded: this.ranges.findAdded }
    const transactionsOf = new Map<OffsetRange, Transactions>()
    for await (const { range, records: cursor } of readOffsetRanges(
      this.#cluster,
      stretches,
      signal,
      options,
    )) {
      const { topic, partition, end } = range
      if (!transactionsOf.has(range)) transactionsOf.set(range, new Transactions(this.#cluster, range))
      const transactions = transactionsOf.get(range)!
      const markers = transactions.advance(cursor.batch.buffer)
      if (isLive && markers.length > 0) {
        const first = Map.groupBy(markers, ({ producerId }) => producerId)
        const ended = [...first].map(([producerId, [marker]]) => ({
          topic,
          partition,
          producerId,
          transaction: marker!.outcome,
        }))
        yield { records: [], ended }
      }
      let records: ScannedRecord[] = []
      let span: Span = { topic, partition, firstMs: null, lastMs: null, nextOffset: range.offset }
      let sliceEndMs = performance.now() + sliceMs
      for (let step = advance(cursor); step !== false && !signal.aborted; step = advance(cursor)) {
        if (step !== true) {
          if (step.firstOffset < end)
            yield { records: [], damage: `${partitionName(range)}: ${step.message}` }
          continue
        }
        const { offset, timestampMs: ts, batch } = cursor
        span.nextOffset = offset < end ? offset + 1 : offset
        if (offset >= end) break
        span.firstMs ??= ts
        span.lastMs = ts
        const producerId = batch.isTransactional ? batch.producerId : undefined
        const metadata: Metadata = { topic, partition, offset, ts, producerId, transaction: undefined }
        if (producerId !== undefined)
          metadata.transaction =
            transactions.outcomeOf(producerId, offset) ??
            (isReadCommitted
              ? 'committed'
              : isLive
                ? 'open'
                : await transactions.lookAhead(producerId, offset, signal))
        this.progress.scanned++
        const selected = select(cursor, metadata)
        const record = selected instanceof Promise ? await selected : selected
        if (record !== null) records.push(record)
        if (records.length < maxChunkRecords && performance.now() < sliceEndMs) continue
        yield { records, span }
        await nextTurn()
        records = []
        span = { ...span, firstMs: null, lastMs: null }
        sliceEndMs = performance.now() + sliceMs
      }
      yield { records, span }
    }
    signal.throwIfAborted()
  }
}

/** Moves to the next record. Returns false at the end, and the error of a damaged batch. */
function advance(cursor: RecordCursor): boolean | DamagedRecordsError {
  try {
    return cursor.next()
  } catch (error) {
    if (error instanceof DamagedRecordsError) return error
    throw error
  }
}

/** Whether consumers with `read_committed` get the record. */
export function isCommitted({ transaction }: Metadata): boolean {
  return transaction === undefined || transaction === 'committed'
}
