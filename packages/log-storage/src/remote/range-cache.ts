import type { BatchRange } from './batch-range.ts'
import type { RemoteSegment } from './remote-segment.ts'

/** A range that has not been read for this long is considered abandoned. */
const idleMs = 30_000
/** Smaller requests cost more than the memory that they save. */
const minRequestBytes = 64 * 1024

export interface CachedRange {
  readonly segment: RemoteSegment
  readonly fromOffset: number
  readonly loading: Promise<BatchRange>
  /** Null while it is being downloaded. */
  range: BatchRange | null
  /** Memory that it occupies, or has reserved for its download. */
  sizeBytes: number
  usedMs: number
  /** Whether a reader has got its last batch. */
  isConsumed: boolean
}

/**
 * Divides a fixed amount of memory among the remote segments that are being read. The more segments are read
 * at once, the smaller each download gets. Otherwise a range could be evicted before its consumer has read
 * it, and would have to be downloaded again. This class does no I/O.
 */
export class RangeCache {
  readonly #capacityBytes: number
  readonly #maxRequestBytes: number
  /** The least recently used first. */
  readonly #ranges = new Set<CachedRange>()

  constructor(capacityBytes: number, maxRequestBytes: number) {
    this.#capacityBytes = capacityBytes
    this.#maxRequestBytes = maxRequestBytes
  }

  /** Returns the range that holds `offset`, or will. */
  find(segmentId: string, offset: number): CachedRange | null {
    for (const cached of this.#ranges) {
      if (cached.segment.id !== segmentId || offset < cached.fromOffset) continue
      if (
        offset === cached.fromOffset ||
        (cached.range?.isEmpty === false && offset < cached.range.endOffset)
      )
        return cached
    }
    return null
  }

  /** Adds the range, or makes it the most recently used one. */
  touch(cached: CachedRange, nowMs: number): void {
    cached.usedMs = nowMs
    this.#ranges.delete(cached)
    this.#ranges.add(cached)
  }

  /** Records that a consumer has reached `offset`, and is done with the range that ends there. */
  consumedUpTo({ topicId, partition }: RemoteSegment, offset: number): void {
    for (const cached of this.#ranges) {
      const { segment, range } = cached
      if (range?.endOffset === offset && segment.partition === partition && segment.topicId === topicId)
        cached.isConsumed = true
    }
  }

  delete(cached: CachedRange): void {
    this.#ranges.delete(cached)
  }

  /** Returns the size for the next request, and whether there is memory to spare for reading ahead. */
  budget(nowMs: number): { requestBytes: number; mayReadAhead: boolean } {
    const segments = new Set<string>()
    let freeBytes = this.#capacityBytes
    for (const cached of this.#ranges) {
      if (!isAwaited(cached, nowMs)) continue
      segments.add(cached.segment.id)
      freeBytes -= cached.sizeBytes
    }
    // The result is halved for two reasons. Each consumer holds two ranges: its current range and a
    // prefetched range. Also, half of the free memory must remain for new consumers.
    const share = Math.floor(Math.min(this.#capacityBytes / Math.max(1, segments.size), freeBytes) / 2)
    const requestBytes = Math.min(this.#maxRequestBytes, Math.max(minRequestBytes, share))
    return { requestBytes, mayReadAhead: freeBytes - requestBytes >= this.#capacityBytes / 4 }
  }

  /** Evicts ranges until the rest fits: first those that no consumer waits for. */
  trim(nowMs: number): void {
    let excess = -this.#capacityBytes
    for (const { range } of this.#ranges) excess += range?.sizeBytes ?? 0
    for (const evictsAwaited of [false, true])
      for (const cached of this.#ranges) {
        if (excess <= 0) return
        if (cached.range === null || (isAwaited(cached, nowMs) && !evictsAwaited)) continue
        excess -= cached.sizeBytes
        this.#ranges.delete(cached)
      }
  }
}

function isAwaited({ isConsumed, usedMs }: CachedRange, nowMs: number): boolean {
  return !isConsumed && nowMs - usedMs < idleMs
}
