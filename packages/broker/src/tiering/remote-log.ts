import type { LeaderEpochs, RemotePartition, RemoteSegment } from '@vivarium/log-storage'
import { partitionPoint } from '@vivarium/platform/internal/base'

/**
 * The states of a segment, in Apache Kafka's order. The state only moves forward, so events may arrive twice:
 *
 *     copying    its objects are being written
 *     copied     readers may use it
 *     deleting   its objects are being removed
 *     deleted    nothing is left of it
 */
export const segmentStates = ['copying', 'copied', 'deleting', 'deleted'] as const
export type SegmentState = (typeof segmentStates)[number]

/** Number of abandoned copies that are remembered. */
const maxAbandoned = 100

export interface ListedSegment {
  readonly segment: RemoteSegment
  state: SegmentState
  /**
   * Whether a leader has marked this segment as an orphan: the partition's log no longer contains the
   * segment's records, because of a lost disk or an unclean election.
   */
  isOrphaned: boolean
}

/** Lists the segments of a partition in remote storage, according to `__remote_log_metadata`. Pure. */
export class RemoteLog {
  readonly topic: string
  readonly topicId: string
  readonly partition: number
  readonly #segments = new Map<string, ListedSegment>()
  /**
   * The copied segments, by ascending start offset. Computed lazily (null after a change), because startup
   * applies thousands of changes.
   */
  #copied: readonly RemoteSegment[] | null = []
  #abandoned: readonly RemoteSegment[] = []

  constructor({ topic, topicId, partition }: RemotePartition) {
    this.topic = topic
    this.topicId = topicId
    this.partition = partition
  }

  add(segment: RemoteSegment, state: SegmentState): void {
    if (!this.#segments.has(segment.id))
      this.#segments.set(segment.id, { segment, state: 'copying', isOrphaned: false })
    this.update(segment.id, state)
  }

  update(id: string, state: SegmentState, isOrphaned = false): void {
    const listed = this.#segments.get(id)
    if (listed === undefined) return
    if (state === 'copied') listed.isOrphaned = isOrphaned
    if (segmentStates.indexOf(state) <= segmentStates.indexOf(listed.state)) return
    if (listed.state === 'copying' && state !== 'copied')
      this.#abandoned = [...this.#abandoned.slice(1 - maxAbandoned), listed.segment]
    listed.state = state
    if (state === 'deleted') this.#segments.delete(id)
    this.#copied = null
  }

  segment(id: string): RemoteSegment | undefined {
    return this.#segments.get(id)?.segment
  }

  stateOf(id: string): SegmentState {
    return this.#segments.get(id)?.state ?? 'deleted'
  }

  /** All segments of which objects may exist. */
  get listed(): Iterable<ListedSegment> {
    return this.#segments.values()
  }

  get size(): number {
    return this.#segments.size
  }

  /** The segments that readers may use, by ascending start offset. */
  get copied(): readonly RemoteSegment[] {
    this.#copied ??= Array.from(this.#segments.values())
      .filter(each => each.state === 'copied')
      .map(({ segment }) => segment)
      .sort((a, b) => a.startOffset - b.startOffset || a.endOffset - b.endOffset)
    return this.#copied
  }

  /** The copied segments that a leader has marked as orphans. */
  get orphans(): readonly RemoteSegment[] {
    return this.copied.filter(({ id }) => this.#segments.get(id)!.isOrphaned)
  }

  /**
   * The segments whose upload was abandoned before it completed. The broker that was uploading may not have
   * noticed, and may have stored more objects since.
   */
  get abandoned(): readonly RemoteSegment[] {
    return this.#abandoned
  }

  forgetAbandoned(segment: RemoteSegment): void {
    this.#abandoned = this.#abandoned.filter(each => each !== segment)
  }

  /** Returns a copied segment that holds `offset` of the log with these epochs; null if there is none. */
  find(
    offset: number,
    epochs: LeaderEpochs,
    accepts: (segment: RemoteSegment) => boolean = () => true,
  ): RemoteSegment | null {
    const { copied } = this
    // Segments of different leaders may overlap.
    for (let at = countUpTo(copied, offset) - 1; at >= 0; at--) {
      const segment = copied[at]!
      if (offset <= segment.endOffset && isPartOf(segment, epochs) && accepts(segment)) return segment
    }
    return null
  }

  /**
   * Like `find`, but returns the following segment if the offset lies in a gap between two segments. A
   * restore can leave such a gap.
   */
  findOrNext(offset: number, epochs: LeaderEpochs): RemoteSegment | null {
    const found = this.find(offset, epochs)
    if (found !== null) return found
    const own = this.copied.filter(
      segment => isPartOf(segment, epochs) && !this.#segments.get(segment.id)!.isOrphaned,
    )
    const earlier = countUpTo(own, offset)
    return earlier === 0 ? null : (own[earlier] ?? null)
  }

  /** Returns the first offset at or after `offset` that remote storage does not have. */
  endFrom(
    offset: number,
    epochs: LeaderEpochs,
    accepts: (segment: RemoteSegment) => boolean = () => true,
  ): number {
    let end = offset
    for (const segment of this.copied) {
      if (segment.startOffset > end) break
      if (segment.endOffset >= end && isPartOf(segment, epochs) && accepts(segment))
        end = segment.endOffset + 1
    }
    return end
  }
}

/** The leader epoch of a segment's last record. */
export function lastEpochOf({ epochs, endOffset }: RemoteSegment): number {
  return epochs.findLast(({ startOffset }) => startOffset <= endOffset)?.epoch ?? -1
}

/**
 * Whether the segment's records belong to the log with these leader epochs. It is enough to check the
 * segment's last record, because two logs that have the same leader epoch at an offset are identical up to
 * that offset.
 */
export function isPartOf(segment: RemoteSegment, epochs: LeaderEpochs): boolean {
  const epoch = epochs.epochOf(segment.endOffset)
  // The log does not know the epochs of records that Kafka wrote before version 0.11.
  return epoch === -1 || epoch === lastEpochOf(segment)
}

/** Counts the segments that begin at or before `offset`. */
function countUpTo(segments: readonly RemoteSegment[], offset: number): number {
  return partitionPoint(segments.length, i => segments[i]!.startOffset <= offset)
}
