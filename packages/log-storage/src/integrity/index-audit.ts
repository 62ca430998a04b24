import type { BatchCursor } from '@vivarium/kafka-protocol'
import { ProducerState } from '../producers/producer-state.ts'
import { readAborted } from '../segments/aborted-transactions.ts'

/**
 * Checks a segment's index files against its batches. Broker implementations differ in which batches they
 * index, so the audit only requires each offset and time index entry to be correct.
 */
export class IndexAudit {
  largestTimestampMs = -1
  readonly #baseOffset: number
  /**
   * The contents of the offset index and the time index; null if the file is missing or has an incorrect
   * entry.
   */
  #offsets: Buffer | null
  #times: Buffer | null
  /** The byte position of the next entry to check, in the offset index and in the time index. */
  #offsetsAt = 0
  #timesAt = 0
  /**
   * The transaction index entries that remain to be checked; null if the file is missing, or an entry is
   * missing or wrong.
   */
  #aborted: Buffer | null
  readonly #producers: ProducerState
  readonly #knowsProducers: boolean

  /** `producers` is the producer state at the start of the segment, or null if that state is unknown. */
  constructor(
    baseOffset: number,
    [offsets = null, times = null, aborted = null]: readonly (Buffer | null)[],
    producers: ProducerState | null,
  ) {
    this.#baseOffset = baseOffset
    this.#offsets = offsets
    this.#times = times
    this.#aborted = aborted
    this.#producers = producers ?? new ProducerState()
    this.#knowsProducers = producers !== null
  }

  get arePositionsRight(): boolean {
    return this.#offsets?.length === this.#offsetsAt && this.#times?.length === this.#timesAt
  }

  get areTransactionsRight(): boolean {
    return this.#aborted?.length === 0
  }

  add(batch: BatchCursor, position: number): void {
    const offsets = this.#offsets
    const times = this.#times
    this.largestTimestampMs = Math.max(this.largestTimestampMs, batch.maxTimestampMs)
    if (
      offsets !== null &&
      this.#offsetsAt < offsets.length &&
      offsets.readInt32BE(this.#offsetsAt + 4) === position
    ) {
      if (this.#baseOffset + offsets.readInt32BE(this.#offsetsAt) < batch.baseOffset) this.#offsets = null
      this.#offsetsAt += 8
    }
    if (
      times !== null &&
      this.#timesAt < times.length &&
      this.#baseOffset + times.readInt32BE(this.#timesAt + 8) <= batch.lastOffset
    ) {
      if (Number(times.readBigInt64BE(this.#timesAt)) !== this.largestTimestampMs) this.#times = null
      this.#timesAt += 12
    }
    if (batch.isTransactional) this.#addTransactional(batch)
  }

  #addTransactional(batch: BatchCursor): void {
    const expected = this.#producers.update(batch)
    const stored = batch.isControl && this.#aborted?.length ? readAborted(this.#aborted) : null
    if (stored?.lastOffset !== batch.lastOffset) {
      if (expected !== null) this.#aborted = null
      return
    }
    const { firstOffset } = expected ?? stored
    const beginsRight = this.#knowsProducers
      ? stored.firstOffset === firstOffset
      : stored.firstOffset <= firstOffset
    const isRight =
      beginsRight && stored.producerId === batch.producerId && stored.lastStableOffset <= batch.lastOffset + 1
    this.#aborted = isRight ? this.#aborted!.subarray(34) : null
  }
}
