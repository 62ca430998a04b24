// Decides how many records a program gets at once. A small fetch can hold millions of compressed records, so the
// limits apply to the records as the program gets them.
import type { ReceivedRecord } from '../common/records.ts'
import type { ConsumerSettings } from './consumer-options.ts'
import { defaultFetchMaxBytes } from './fetch-options.ts'
import type { Position } from './progress/positions.ts'

/** The records and bytes that may still be taken. The last record may exceed the bytes, so that a record of any size can be read. */
export interface Room {
  records: number
  bytes: number
}

/** The records that a caller wants next. */
export interface Demand {
  /** The maximum number of partitions to take records from. */
  readonly partitions: number
  /** Returns null if a partition can take no records now. Partitions may share one room. */
  roomIn(position: Position): Room | null
  /** Whether the program works on a partition, and will soon want its next records. */
  isBusy(position: Position): boolean
}

/** The memory that the objects of a record take beside its bytes. */
export const recordOverheadBytes = 256
export const headerOverheadBytes = 192

/** The unit of a consumer's bounds on memory. */
export function budgetBytesOf({ fetch }: ConsumerSettings): number {
  return Math.max(fetch.maxBytes ?? 0, defaultFetchMaxBytes)
}

/** Whether the program has processed all records that it has received from a partition. */
export function isIdle({ done, next }: Position): boolean {
  return done === next
}

/** The memory blocks that records keep alive. Each can be a whole fetch response. */
export function blocksOf(records: readonly ReceivedRecord[]): Set<ArrayBufferLike> {
  const blocks = new Set<ArrayBufferLike>()
  for (const { key, value, headers } of records) {
    const bytes = value ?? key ?? headers[0]?.[1]
    if (bytes) blocks.add(bytes.buffer)
  }
  return blocks
}

const minPollRecords = 2_000
/** A poll's records are committed together, so they should take about as long as the interval of commits. */
const pollTargetMs = 5_000

/**
 * Sizes the polls of a program. Without `maxRecords`, a slow program gets few records, so that it commits often. A fast
 * one gets ever more, because it may spend a round trip on each poll.
 */
export class PollSizes {
  readonly #options: ConsumerSettings
  #maxRecords = minPollRecords
  #last: { readonly atMs: number; readonly wasFull: boolean } | null = null

  constructor(options: ConsumerSettings) {
    this.#options = options
  }

  /** Call it when the program asks for records. */
  next(nowMs: number): Demand {
    if (this.#last !== null) {
      const tookMs = nowMs - this.#last.atMs
      if (tookMs > 2 * pollTargetMs) this.#maxRecords = minPollRecords
      else if (tookMs < pollTargetMs && this.#last.wasFull) this.#maxRecords *= 2
      this.#last = null
    }
    const records = this.#options.maxRecords ?? this.#maxRecords
    const room = { records, bytes: budgetBytesOf(this.#options) }
    return {
      partitions: Number.POSITIVE_INFINITY,
      roomIn: position => (isIdle(position) ? room : null),
      isBusy: () => false,
    }
  }

  /** Call it when the program gets records. */
  delivered(count: number, nowMs: number): void {
    this.#last = { atMs: nowMs, wasFull: count >= this.#maxRecords }
  }
}
