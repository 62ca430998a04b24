/**
 * Merges the matches of several partitions by time, without reading the partitions whole.
 *
 * Each partition is read in stretches of growing length, from its start or from its end. Its matches wait in
 * a queue. The first match of a queue may be listed once every other partition has been read up to that
 * match's time. A filter may match nothing for long, so the time that a partition has reached comes from all
 * its records, and not only from the matches.
 *
 *     partition 0    queue: 10:02 10:07
 *     partition 1    queue: empty, read up to 10:05      10:02 is listed; 10:07 waits for partition 1
 *
 * Invariants:
 * - The matches of a partition keep the order of their offsets, even where their timestamps are out of order.
 * - The queues are bounded. Matches that do not fit are dropped, and their offsets are read again when needed.
 */
import { partitionName } from '@vivarium/kafka-protocol/internal'
import type { OffsetRange } from './read-offset-ranges.ts'
import type { ScannedRecord } from './record.ts'
import type { Chunk } from './scan.ts'

/** Each further stretch of a partition is four times as long as the one before. */
const longestStretch = 200_000
/** The partitions that are read together share this many places in their queues. */
const queuedPerRound = 4_000

interface Place {
  offset: number
  ts: number
}

interface Lane<T> {
  /** The offsets that have not been read. */
  unread: OffsetRange
  length: number
  /** The time of the last record that was read; null before the first. */
  reachedMs: number | null
  queue: (Place & { item: T })[]
}

/** A lane that is being read. */
interface Pass<T> {
  lane: Lane<T>
  stretch: OffsetRange
  /** The time of the record that is furthest in the direction of the merge. */
  furthestMs: number | null
  nextOffset: number
  /** The nearest match that did not fit into the queue. */
  dropped: Place | null
}

export interface MergeOptions<T> {
  isNewestFirst: boolean
  firstStretch: number
  read(stretches: readonly OffsetRange[]): AsyncIterable<Chunk>
  /** Converts a match to an item that does not hold on to the fetched bytes. */
  convert(record: ScannedRecord): T
}

export class TimeMerge<T> {
  readonly #options: MergeOptions<T>
  readonly #lanes: Lane<T>[]

  constructor(ranges: readonly OffsetRange[], options: MergeOptions<T>) {
    this.#options = options
    this.#lanes = ranges.map(range => ({
      unread: { ...range },
      length: options.firstStretch,
      reachedMs: null,
      queue: [],
    }))
  }

  get isAtEnd(): boolean {
    return !this.#lanes.some(isOpen)
  }

  /** Removes and returns up to `count` matches whose place in the order is certain. */
  take(count: number): T[] {
    const taken: T[] = []
    while (taken.length < count && !this.isAtEnd) {
      const first = this.#lanes.filter(isOpen).reduce((a, b) => (this.#compare(b, a) < 0 ? b : a))
      const match = first.queue.shift()
      if (match === undefined) break
      taken.push(match.item)
    }
    return taken
  }

  /** Reads one more stretch of each partition whose queue is empty. At most `wanted` more matches are needed. */
  async *refill(wanted: number): AsyncGenerator<Chunk> {
    const lanes = this.#lanes.filter(lane => isOpen(lane) && lane.queue.length === 0)
    const capacity = Math.min(wanted, Math.ceil(queuedPerRound / lanes.length))
    const passes = new Map(lanes.map(lane => [partitionName(lane.unread), this.#begin(lane)]))
    for await (const chunk of this.#options.read([...passes.values()].map(({ stretch }) => stretch))) {
      if (chunk.span !== undefined) this.#queue(passes.get(partitionName(chunk.span))!, chunk, capacity)
      yield chunk
    }
    for (const pass of passes.values()) this.#finish(pass)
  }

  #begin(lane: Lane<T>): Pass<T> {
    const { unread, length } = lane
    const stretch = this.#options.isNewestFirst
      ? { ...unread, offset: Math.max(unread.offset, unread.end - length) }
      : { ...unread, end: Math.min(unread.end, unread.offset + length) }
    return { lane, stretch, furthestMs: null, nextOffset: stretch.end, dropped: null }
  }

  /** A stretch is always read forwards. For the newest first, later matches therefore displace earlier ones. */
  #queue(pass: Pass<T>, { records, span }: Chunk, capacity: number): void {
    const { isNewestFirst, convert } = this.#options
    const { queue } = pass.lane
    const queued = (record: ScannedRecord) => ({ ...placeOf(record)!, item: convert(record) })
    if (isNewestFirst) {
      pass.furthestMs ??= span!.firstMs
      queue.unshift(...records.slice(-capacity).reverse().map(queued))
      const [displaced] = queue.splice(capacity)
      pass.dropped = placeOf(records.at(-capacity - 1)) ?? displaced ?? pass.dropped
    } else {
      pass.furthestMs = span!.lastMs ?? pass.furthestMs
      pass.nextOffset = Math.max(pass.nextOffset, span!.nextOffset)
      const room = capacity - queue.length
      queue.push(...records.slice(0, room).map(queued))
      pass.dropped ??= placeOf(records[room])
    }
  }

  #finish({ lane, stretch, furthestMs, nextOffset, dropped }: Pass<T>): void {
    if (this.#options.isNewestFirst) lane.unread.end = dropped === null ? stretch.offset : dropped.offset + 1
    else lane.unread.offset = dropped?.offset ?? nextOffset
    lane.reachedMs = dropped?.ts ?? furthestMs ?? lane.reachedMs
    if (dropped === null) lane.length = Math.min(lane.length * 4, longestStretch)
  }

  /** Orders lanes by their next match. A lane without one is ordered by the time that it has read up to. */
  #compare(a: Lane<T>, b: Lane<T>): number {
    const sign = this.#options.isNewestFirst ? -1 : 1
    const [first, second] = [a.queue[0], b.queue[0]]
    const [aMs, bMs] = [first?.ts ?? a.reachedMs, second?.ts ?? b.reachedMs]
    if (aMs === null || bMs === null) return Number(bMs === null) - Number(aMs === null)
    if (aMs !== bMs) return sign * (aMs - bMs)
    if (first === undefined || second === undefined)
      return Number(first === undefined) - Number(second === undefined)
    return sign * (first.offset - second.offset)
  }
}

function isOpen({ queue, unread }: Lane<unknown>): boolean {
  return queue.length > 0 || unread.offset < unread.end
}

function placeOf(record: ScannedRecord | undefined): Place | null {
  return record === undefined ? null : { offset: record.metadata.offset, ts: record.metadata.ts }
}
