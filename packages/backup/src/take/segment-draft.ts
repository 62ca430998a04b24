import type { ScannedBatch } from '../batches.ts'
import type { SavedSegment } from '../repository/format.ts'
import { digestOf } from '../repository/object-names.ts'

/** Collects consecutive batches in memory until they are stored as one segment. */
export class SegmentDraft {
  readonly pieces: Buffer[] = []
  sizeBytes = 0
  /** The next offset to read. */
  position: number
  /** The offset at which the most recent offset gap ends, or 0 if there has been no gap. */
  lastGapEndOffset = 0
  readonly #startOffset: number
  #lastBatch: ScannedBatch | null = null
  #maxTimestampMs = -1

  constructor(startOffset: number) {
    this.#startOffset = startOffset
    this.position = startOffset
  }

  add(bytes: Buffer, batches: readonly ScannedBatch[]): void {
    this.pieces.push(bytes)
    this.sizeBytes += bytes.length
    for (const batch of batches) {
      if (batch.lacksRecords) this.lastGapEndOffset = batch.endOffset
      else if (batch.followsGap) this.lastGapEndOffset = batch.startOffset
      this.#maxTimestampMs = Math.max(this.#maxTimestampMs, batch.maxTimestampMs)
      this.#lastBatch = batch
      this.position = batch.endOffset
    }
  }

  /** Notes that the log has no records between `position` and `offset`. */
  skipTo(offset: number): void {
    this.position = offset
    this.lastGapEndOffset = offset
  }

  describe(): SavedSegment {
    return {
      id: digestOf(this.pieces),
      startOffset: this.#startOffset,
      endOffset: this.#lastBatch?.endOffset ?? this.#startOffset,
      sizeBytes: this.sizeBytes,
      leaderEpoch: this.#lastBatch?.leaderEpoch ?? -1,
      maxTimestampMs: this.#maxTimestampMs,
      hasGaps: this.lastGapEndOffset > 0,
    }
  }
}
