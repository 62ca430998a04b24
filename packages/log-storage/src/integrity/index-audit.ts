import type { BatchCursor } from '@vivarium/kafka-protocol'
import { readAborted } from '../aborted-transactions.ts'
import { ProducerState } from '../producer-state.ts'

/** Checks the indexes of a segment against its batches. Brokers differ in which batches they index, so any correct entry passes. */
export class IndexAudit {
  largestTimestampMs = -1
  readonly #baseOffset: number
  /** The entries that no batch has confirmed yet; null if the file is missing, or lacks an entry. */
  #offsets: Buffer | null
  #times: Buffer | null
  #aborted: Buffer | null
  readonly #producers: ProducerState
  readonly #knowsProducers: boolean

  /** `producers`: their state before the segment, if it is known. */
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
    return this.#offsets?.length === 0 && this.#times?.length === 0
  }

  get areTransactionsRight(): boolean {
    return this.#aborted?.length === 0
  }

  add(batch: BatchCursor, position: number): void {
    const offsets = this.#offsets
    const times = this.#times
    this.largestTimestampMs = Math.max(this.largestTimestampMs, batch.maxTimestampMs)
    if (offsets?.length && offsets.readInt32BE(4) === position)
      this.#offsets =
        this.#baseOffset + offsets.readInt32BE(0) >= batch.baseOffset ? offsets.subarray(8) : null
    if (times?.length && this.#baseOffset + times.readInt32BE(8) <= batch.lastOffset)
      this.#times = Number(times.readBigInt64BE(0)) === this.largestTimestampMs ? times.subarray(12) : null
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
