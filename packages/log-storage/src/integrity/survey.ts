/**
 * Determines which offsets of a segment are damaged, so that a repair fetches only those offsets.
 *
 * Checksums alone are not enough, because a batch's checksum does not cover its base offset or its leader
 * epoch. The survey therefore compares each base offset with the neighbouring batches, and each epoch with
 * the leader epoch checkpoint. An offset gap is not damage in itself, because compaction leaves gaps too.
 *
 *     batches   [0-49]   [562-565]   [54-99]     one bit has flipped in the second base offset
 *     parts     intact   damaged     intact      the damaged part covers offsets 50 to 53
 *
 * Invariants:
 * - The parts are contiguous: each part starts at the offset and the file position where the previous part
 *   ends. No offset can be lost unnoticed between two parts.
 * - A batch after an offset gap counts as intact only if the next batch or the segment's end confirms it.
 * - The caller adds only batches with valid checksums, in file order. The survey itself does no I/O.
 */
import type { BatchCursor } from '@vivarium/kafka-protocol'

const maxPartBytes = 512 * 1024

export interface OffsetRange {
  offset: number
  nextOffset: number
}

/** An offset range of a segment, together with the byte range in the file where those offsets belong. */
export interface SegmentPart extends OffsetRange {
  /**
   * A part is 'doubtful' if its batches contradict the leader epoch checkpoint, or if it is an offset gap
   * that an earlier compaction could explain.
   */
  kind: 'intact' | 'doubtful' | 'damaged'
  position: number
  end: number
}

/**
 * The facts about a segment from sources other than its batches. `nextOffset` is Infinity if the
 * segment's end is unknown.
 */
interface Expected extends OffsetRange {
  sizeBytes: number
  isCompacted: boolean
  /** An offset that the segment is known to have reached, according to its time index or a checkpoint. */
  provenOffset: number
  /** Returns the expected leader epoch at an offset, or −1 if it is unknown. */
  epochOf(offset: number): number
}

/** Divides one segment into intact, doubtful and damaged parts. */
export class Survey {
  hasGaps = false
  readonly #expected: Expected
  readonly #parts: SegmentPart[] = []
  /**
   * The most recent batch, which is not classified yet. Only the next batch can show whether this batch's
   * base offset is too high.
   */
  #held: SegmentPart | null = null

  constructor(expected: Expected) {
    this.#expected = expected
  }

  get #last(): Pick<SegmentPart, 'nextOffset' | 'end'> {
    return this.#parts.at(-1) ?? { nextOffset: this.#expected.offset, end: 0 }
  }

  /**
   * Adds the next batch that has a valid checksum. A batch whose offsets are out of order counts as damaged.
   */
  add(batch: BatchCursor, position: number): void {
    const { baseOffset: offset, lastOffset, sizeBytes } = batch
    const held = this.#held
    const { nextOffset } = this.#last
    if (offset < nextOffset || lastOffset >= this.#expected.nextOffset) return
    if (held !== null && offset < held.nextOffset) {
      if (held.offset === nextOffset) return
      this.#held = null
      // This batch overlaps the previous batch, and the previous batch follows an offset gap. The base offset
      // of either batch may therefore be corrupt. Keep this batch only if the previous batch would fit
      // exactly before it. For example, after offsets 0-9, batches that claim 50-54 and 15-19 show that the
      // first really holds 10-14.
      if (offset !== nextOffset + held.nextOffset - held.offset) return
    }
    // A damaged byte range must have contained at least one offset. The batch after that range therefore has
    // a corrupt base offset if it leaves no offset for the range, or if an unexplained gap follows it.
    if (position > (held ?? this.#last).end && offset === (held ?? this.#last).nextOffset) return
    if (
      held?.end === position &&
      held.position > this.#last.end &&
      offset > held.nextOffset &&
      !this.#expected.isCompacted
    )
      this.#held = null
    this.#release(held?.end === position)
    const kind = fitsEpoch(batch, this.#expected.epochOf(offset)) ? 'intact' : 'doubtful'
    this.#held = { kind, offset, nextOffset: lastOffset + 1, position, end: position + sizeBytes }
  }

  finish(): SegmentPart[] {
    const { nextOffset, sizeBytes, provenOffset, isCompacted } = this.#expected
    const skipsProven = this.#last.nextOffset < provenOffset && provenOffset < (this.#held?.nextOffset ?? 0)
    const mayFollowGap = (isCompacted || this.hasGaps) && !skipsProven
    this.#release(this.#held?.end === sizeBytes && (Number.isFinite(nextOffset) || mayFollowGap))
    const last = this.#last
    if (last.end < sizeBytes || (last.nextOffset < provenOffset && provenOffset <= nextOffset))
      this.#extend('damaged', nextOffset, sizeBytes)
    else if (last.nextOffset < nextOffset && Number.isFinite(nextOffset))
      this.#extend(isCompacted || this.hasGaps ? 'intact' : 'doubtful', nextOffset, sizeBytes)
    return this.#parts
  }

  #release(isConfirmed: boolean): void {
    const held = this.#held
    if (held === null) return
    if (held.position > this.#last.end) this.#extend('damaged', held.offset, held.position)
    const followsGap = held.offset > this.#last.nextOffset
    if (followsGap && !isConfirmed) return
    if (followsGap) this.hasGaps = true
    this.#extend(held.kind, held.nextOffset, held.end)
  }

  #extend(kind: SegmentPart['kind'], nextOffset: number, end: number): void {
    const last = this.#parts.at(-1)
    if (last?.kind === kind && end > last.end && end - last.position <= maxPartBytes) {
      last.nextOffset = nextOffset
      last.end = end
    } else
      this.#parts.push({ kind, offset: this.#last.nextOffset, nextOffset, position: this.#last.end, end })
  }
}

export function fitsEpoch({ partitionLeaderEpoch }: BatchCursor, epoch: number): boolean {
  return partitionLeaderEpoch === epoch || partitionLeaderEpoch === -1 || epoch === -1
}

export function isFlawed({ kind }: SegmentPart): boolean {
  return kind !== 'intact'
}
