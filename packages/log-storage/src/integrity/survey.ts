import type { BatchCursor } from '@vivarium/kafka-protocol'

const maxPartBytes = 512 * 1024

export interface OffsetRange {
  offset: number
  nextOffset: number
}

/** A range of a segment's offsets, and the bytes that should hold them. */
export interface SegmentPart extends OffsetRange {
  /** Doubtful: batches that contradict the leader epoch checkpoint, or a gap that a compaction of long ago may have left. */
  kind: 'intact' | 'doubtful' | 'damaged'
  position: number
  end: number
}

/** The facts about a segment that do not come from its batches. `nextOffset` is infinity if its end is unknown. */
interface Expected extends OffsetRange {
  sizeBytes: number
  isCompacted: boolean
  /** The segment had a batch that ends here. */
  provenOffset: number
  /** −1 if unknown. */
  epochOf(offset: number): number
}

/** Divides a segment into parts. No checksum covers a batch's offset and epoch, so they are judged by its neighbours and the checkpoint. */
export class Survey {
  hasGaps = false
  readonly #expected: Expected
  readonly #parts: SegmentPart[] = []
  /** The last batch. Only the next one shows whether its offset is too high. */
  #held: SegmentPart | null = null

  constructor(expected: Expected) {
    this.#expected = expected
  }

  get #last(): Pick<SegmentPart, 'nextOffset' | 'end'> {
    return this.#parts.at(-1) ?? { nextOffset: this.#expected.offset, end: 0 }
  }

  /** Takes each batch with a valid checksum. The bytes of one that is out of order count as damaged. */
  add(batch: BatchCursor, position: number): void {
    const { baseOffset: offset, lastOffset, sizeBytes } = batch
    const held = this.#held
    const { nextOffset } = this.#last
    if (offset < nextOffset || lastOffset >= this.#expected.nextOffset) return
    if (held !== null && offset < held.nextOffset) {
      if (held.offset === nextOffset) return
      this.#held = null
      // Either offset may be the wrong one, unless the held batch fits exactly before this one.
      if (offset !== nextOffset + held.nextOffset - held.offset) return
    }
    // Damaged bytes held at least one offset. If the next batch leaves no room for it, or a gap follows, that batch's offset is damaged too.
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
