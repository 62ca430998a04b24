import type { BatchCursor } from '@vivarium/kafka-protocol'

/** The parts of a batch's header that its segment depends on. */
export type AppendedBatch = Pick<BatchCursor, 'sizeBytes' | 'lastOffset' | 'maxTimestampMs'>

export interface TimestampedOffset {
  offset: number
  timestampMs: number
}

const dayMs = 24 * 3_600_000

/** A timestamp that is further ahead is taken for a mistake, such as a time in microseconds. */
export function isPlausible(timestampMs: number, nowMs: number): boolean {
  return timestampMs <= nowMs + dayMs
}

/**
 * The time from which retention counts for a segment, given its largest timestamp. It is never before the arrival, so
 * that records with old timestamps, such as imported or restored ones, stay for the whole retention.
 */
export function retainedSinceMs(
  { timestampMs, arrivedMs }: { timestampMs: number; arrivedMs: number },
  nowMs: number,
): number {
  return isPlausible(timestampMs, nowMs) ? Math.max(timestampMs, arrivedMs) : arrivedMs
}

/**
 * A segment's metadata, kept in memory so that the segment's files need not be read. The metadata changes
 * with every appended batch until the log rolls.
 */
export class SegmentInfo {
  readonly baseOffset: number
  /**
   * The time at which the segment was created. For a segment that was loaded from disk, this is its file's
   * modification time. For a copy, it is the time at which the cluster had got the first batches that were copied.
   */
  createdMs: number
  /**
   * The time at which the cluster got the last batch. It is stored as the modification time of the `.log` file, so
   * everything else that writes to that file, or replaces it, must restore the time.
   */
  changedMs: number
  /** Whether the last batch was written later than that, so that the file's time must be set back. */
  isBackdated = false
  /** The offset after the last batch. */
  nextOffset: number
  sizeBytes = 0
  /** −1 if the first records have no timestamps. */
  firstTimestampMs = -1
  /** False for a closed segment that was found on the disk, until its first timestamp is needed. */
  isFirstTimestampKnown = true
  largestTimestampMs = -1
  offsetOfLargestTimestamp = -1
  /** Number of entries in the offset index, and number of bytes appended since the last one. */
  indexEntries = 0
  unindexedBytes = 0
  /**
   * The segment's earliest delete horizon, which is the time from which compaction can remove a tombstone or
   * a marker. Infinity if the segment has no delete horizon. Null for a segment that was loaded from disk,
   * until the log cleaner has read it.
   */
  deleteHorizonMs: number | null = Number.POSITIVE_INFINITY
  /** Whether its files are complete and synced, so that crash recovery can trust them. */
  isSettled = false

  constructor(baseOffset: number, createdMs: number) {
    this.baseOffset = baseOffset
    this.nextOffset = baseOffset
    this.createdMs = createdMs
    this.changedMs = createdMs
  }

  /** Updates the metadata after a batch was appended. */
  note(batch: AppendedBatch): void {
    const { maxTimestampMs, lastOffset, sizeBytes } = batch
    if (this.firstTimestampMs === -1) this.firstTimestampMs = maxTimestampMs
    if (maxTimestampMs > this.largestTimestampMs) {
      this.largestTimestampMs = maxTimestampMs
      this.offsetOfLargestTimestamp = lastOffset
    }
    this.unindexedBytes += sizeBytes
    this.sizeBytes += sizeBytes
    this.nextOffset = lastOffset + 1
  }

  /** Call before a batch is appended. `ageMs` is positive if another replica has had the batch for that long. */
  noteArrival(nowMs: number, ageMs: number): void {
    this.isBackdated = ageMs > 0
    if (!this.isBackdated) {
      this.changedMs = nowMs
    } else if (this.sizeBytes === 0) {
      this.createdMs = nowMs - ageMs
      this.changedMs = this.createdMs
    } else {
      this.changedMs = Math.max(this.changedMs, nowMs - ageMs)
    }
  }

  /** The largest record timestamp or, if the records have no timestamps, the time of the last append. */
  get newestMs(): number {
    return this.largestTimestampMs >= 0 ? this.largestTimestampMs : this.changedMs
  }

  retainedSinceMs(nowMs: number): number {
    return retainedSinceMs({ timestampMs: this.largestTimestampMs, arrivedMs: this.changedMs }, nowMs)
  }

  /** The time from which `max.compaction.lag.ms` counts: that of the first batch. */
  oldestMs(nowMs: number): number {
    const { firstTimestampMs } = this
    return firstTimestampMs >= 0 && isPlausible(firstTimestampMs, nowMs) ? firstTimestampMs : this.createdMs
  }
}

/**
 * Returns the recovery point that crash recovery may trust. Normally this is `point`. If a closed segment's
 * files are not finalized yet, the result is lowered so that it lies before the end of the first such
 * segment.
 */
export function trustedUpTo(segments: readonly SegmentInfo[], point: number): number {
  let trusted = point
  for (let i = segments.length - 2; i >= 0; i--) {
    const { isSettled, baseOffset } = segments[i]!
    if (isSettled) break
    trusted = Math.min(trusted, Math.max(baseOffset, segments[i + 1]!.baseOffset - 1))
  }
  return trusted
}
