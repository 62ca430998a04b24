import { MalformedBytesError } from '@vivarium/bytes'
import { batchOverheadBytes, CorruptBatchError } from '@vivarium/kafka-protocol'
import { background, type Clock, Semaphore } from '@vivarium/platform'
import { Throttle } from '../compaction/throttle.ts'
import { BatchRange, type ReadPosition } from './batch-range.ts'
import { MissingObjectError, type ObjectStore } from './object-store.ts'
import { type CachedRange, RangeCache } from './range-cache.ts'
import { objectName, type RemoteSegment } from './remote-segment.ts'
import type { SegmentIndexes } from './segment-indexes.ts'
import { readIndexes } from './segment-objects.ts'
import { firstBatchBytes } from './verified-batches.ts'

export interface RemoteReaderSettings {
  /** Maximum size of a request for batches, unless a single batch is larger. */
  readonly rangeBytes: number
  /** Memory for batches that were read, or read ahead. */
  readonly cacheBytes: number
  /** Memory for the indexes of segments. */
  readonly indexCacheBytes: number
  /** Maximum number of concurrent requests for batches. */
  readonly requestsAtOnce: number
  /** Bandwidth limit for all requests together. */
  readonly bytesPerSecond: number
}

/** Counters for metrics. */
export interface ReadCounts {
  requests: number
  bytes: number
  errors: number
}

/**
 * Reads segments from remote storage. One request downloads up to a few megabytes, which serve many fetches,
 * and the next range is prefetched. Consumers that read the same range share the download. Every batch is
 * verified before a reader gets it.
 */
export class RemoteReader {
  readonly counts: ReadCounts = { requests: 0, bytes: 0, errors: 0 }
  readonly #store: ObjectStore
  readonly #clock: Clock
  readonly #settings: RemoteReaderSettings
  readonly #requests: Semaphore
  readonly #throttle: Throttle
  readonly #cache: RangeCache
  /** By segment id, the least recently used first. */
  readonly #indexes = new Map<string, { loading: Promise<SegmentIndexes>; sizeBytes: number }>()

  constructor(store: ObjectStore, clock: Clock, settings: RemoteReaderSettings) {
    this.#store = store
    this.#clock = clock
    this.#settings = settings
    this.#requests = new Semaphore(settings.requestsAtOnce)
    this.#throttle = new Throttle(clock, () => settings.bytesPerSecond)
    this.#cache = new RangeCache(settings.cacheBytes, settings.rangeBytes)
  }

  /**
   * Returns whole batches, starting with the first batch that ends at or after `offset`, and the offset after
   * them. The first batch is returned even if it exceeds `maxBytes`. No batch that extends past `upTo` is
   * returned. Returns null if the segment has no such batch. The returned bytes are never overwritten.
   */
  async read(
    segment: RemoteSegment,
    offset: number,
    maxBytes: number,
    upTo: number,
  ): Promise<{ bytes: Buffer; endOffset: number } | null> {
    const cached = this.#cache.find(segment.id, offset) ?? this.#load(segment, offset)
    if (cached.fromOffset === offset) this.#cache.consumedUpTo(segment, offset)
    const wasInMemory = cached.range !== null
    this.#cache.touch(cached, this.#clock.monotonicMs())
    const range = await cached.loading
    const read = range.slice(offset, maxBytes, upTo)
    this.#readAhead(segment, range)
    // The fetch that waited for the download may have timed out. Its consumer then retries.
    cached.isConsumed = range.isEmpty || (wasInMemory && read?.endOffset === range.endOffset)
    return read
  }

  #readAhead(segment: RemoteSegment, range: BatchRange): void {
    if (range.next.position >= segment.sizeBytes || this.#requests.isFull) return
    if (this.#cache.find(segment.id, range.endOffset) !== null) return
    if (this.#cache.budget(this.#clock.monotonicMs()).mayReadAhead) this.#load(segment, range.endOffset)
  }

  #load(segment: RemoteSegment, offset: number): CachedRange {
    const previous = this.#cache.find(segment.id, offset - 1)
    const loading = this.#requests.run(async () => {
      const from = await this.#positionOf(segment, offset, previous?.range ?? null)
      // Only now are the other partitions of the same fetch known.
      cached.sizeBytes = this.#cache.budget(this.#clock.monotonicMs()).requestBytes
      return this.#download(segment, offset, from, cached.sizeBytes)
    })
    const cached: CachedRange = {
      segment,
      fromOffset: offset,
      loading,
      range: null,
      sizeBytes: 0,
      usedMs: 0,
      isConsumed: false,
    }
    this.#cache.touch(cached, this.#clock.monotonicMs())
    const settled = loading.then(range => {
      cached.range = range
      cached.sizeBytes = range.sizeBytes
      this.#cache.trim(this.#clock.monotonicMs())
    })
    // Readers get the error from `loading`. The next one retries.
    background(settled, () => {
      this.counts.errors++
      this.#cache.delete(cached)
      // The bytes that it has passed on may be the corrupt ones.
      if (previous !== null) this.#cache.delete(previous)
    })
    return cached
  }

  async #positionOf(
    segment: RemoteSegment,
    offset: number,
    previous: BatchRange | null,
  ): Promise<ReadPosition> {
    if (previous?.isEmpty === false) return previous.next
    return { position: (await this.indexes(segment)).positionOf(offset), known: Buffer.alloc(0) }
  }

  /** Returns an empty range if the segment has no batch at or after `offset`, as after compaction. */
  async #download(
    segment: RemoteSegment,
    offset: number,
    from: ReadPosition,
    requestBytes: number,
  ): Promise<BatchRange> {
    const corrupt = (position: number, cause?: unknown) =>
      new MalformedBytesError(
        `${this.#store.address}: ${objectName(segment, 'log')} has a corrupt batch at or after position ${position}`,
        { cause },
      )
    for (let { position, known } = from; ; ) {
      const leftBytes = segment.sizeBytes - position
      const batchBytes = firstBatchBytes(known)
      if (batchBytes > leftBytes || (leftBytes > 0 && known.length >= leftBytes) || leftBytes < 0)
        throw corrupt(position)
      // Download the rest of a large batch together with the length of the next one.
      const length =
        Math.min(leftBytes, Math.max(requestBytes + known.length, batchBytes + batchOverheadBytes)) -
        known.length
      const more = length === 0 ? known : await this.#get(segment, position + known.length, length)
      const bytes = known.length === 0 ? more : Buffer.concat([known, more])
      let range: BatchRange
      try {
        range = new BatchRange(bytes, position, offset, segment)
      } catch (error) {
        throw error instanceof CorruptBatchError ? corrupt(position, error) : error
      }
      if (!range.isEmpty || range.next.position === segment.sizeBytes) return range
      ;({ position, known } = range.next)
    }
  }

  async #get(segment: RemoteSegment, position: number, length: number): Promise<Buffer> {
    const name = objectName(segment, 'log')
    await this.#throttle.take(length)
    this.counts.requests++
    const bytes = await this.#store.get(name, position, length)
    this.counts.bytes += bytes.length
    if (bytes.length < length) throw new MissingObjectError(this.#store.address, name)
    return bytes
  }

  /** Returns the indexes of a segment. Only the first call needs the store. */
  indexes(segment: RemoteSegment): Promise<SegmentIndexes> {
    const known = this.#indexes.get(segment.id)
    this.#indexes.delete(segment.id)
    const cached = known ?? { loading: readIndexes(this.#store, segment), sizeBytes: 0 }
    this.#indexes.set(segment.id, cached)
    if (known !== undefined) return known.loading
    const settled = cached.loading.then(indexes => {
      cached.sizeBytes = indexes.sizeBytes
      let sum = 0
      for (const { sizeBytes } of this.#indexes.values()) sum += sizeBytes
      for (const [id, { sizeBytes }] of this.#indexes) {
        if (sum <= this.#settings.indexCacheBytes || id === segment.id) return
        sum -= sizeBytes
        this.#indexes.delete(id)
      }
    })
    background(settled, () => {
      this.counts.errors++
      this.#indexes.delete(segment.id)
    })
    return cached.loading
  }
}
