import {
  BatchCursor,
  batchHeaderBytes,
  batchOverheadBytes,
  CorruptBatchError,
} from '@vivarium/kafka-protocol'
import { scanBatches } from './batch-scan.ts'
import type { IndexFile } from './index-file.ts'
import { KnownPositions } from './known-positions.ts'
import type { LogSlice } from './log-slice.ts'
import type { SegmentFile } from './segment-file.ts'
import type { SegmentInfo } from './segment-info.ts'

const baseOffsetBytes = 8
/** Headers are read in chunks of this size, which often hold several small batches. */
const headersChunkBytes = 4096

/**
 * Finds batches in a segment's file. Readers see only the batches that have been written to the operating
 * system.
 */
export class WrittenBatches {
  readonly #file: SegmentFile
  readonly #offsets: IndexFile
  readonly #baseOffset: number
  #sizeBytes: number
  #nextOffset: number
  /** Position of the first batch at or after an offset. */
  readonly #positions = new KnownPositions()

  constructor(file: SegmentFile, offsets: IndexFile, { baseOffset, sizeBytes, nextOffset }: SegmentInfo) {
    this.#file = file
    this.#offsets = offsets
    this.#baseOffset = baseOffset
    this.#sizeBytes = sizeBytes
    this.#nextOffset = nextOffset
  }

  get sizeBytes(): number {
    return this.#sizeBytes
  }

  /** Call when the file ends at `sizeBytes`, before the record with `nextOffset`. */
  endAt(sizeBytes: number, nextOffset: number): void {
    this.#sizeBytes = sizeBytes
    this.#nextOffset = nextOffset
  }

  /**
   * Appends bytes to the file. The buffers must not change until the promise resolves, and may be reused
   * afterwards.
   */
  async write(buffers: readonly Buffer[], sizeBytes: number, nextOffset: number): Promise<void> {
    await this.#file.write(buffers, this.#sizeBytes)
    this.#wrote(sizeBytes, nextOffset)
  }

  /** Like `write`, but returns false instead of waiting. */
  writeNow(buffers: readonly Buffer[], sizeBytes: number, nextOffset: number): boolean {
    const isWritten = this.#file.writeNow(buffers, this.#sizeBytes)
    if (isWritten) this.#wrote(sizeBytes, nextOffset)
    return isWritten
  }

  #wrote(sizeBytes: number, nextOffset: number): void {
    this.endAt(this.#sizeBytes + sizeBytes, nextOffset)
    this.#positions.add(nextOffset, this.#sizeBytes)
  }

  /**
   * Returns a file range of whole batches, starting with the batch that holds `offset`. The first batch is
   * included even if it exceeds `maxBytes` (KIP-74). No batch that extends past `upTo` is included. Returns
   * null if the segment has no such batch. The segment stays open until the slice is released.
   */
  async slice(offset: number, maxBytes: number, upTo: number): Promise<LogSlice | null> {
    await this.#file.hold()
    let isFound = false
    try {
      const position = this.#knownPosition(offset) ?? (await this.#search(offset))
      const limit = this.#knownPosition(upTo) ?? (await this.#search(upTo))
      if (position >= limit) return null
      const max = position + maxBytes
      const stop = max < limit ? await this.#boundaryBefore(position, max) : null
      const end = Math.min(limit, stop?.position ?? limit)
      let endOffset = end >= this.#sizeBytes ? this.#nextOffset : upTo
      if (end < this.#sizeBytes && this.#positions.get(upTo) !== end)
        endOffset = (end < limit ? stop?.offset : null) ?? (await this.#baseOffsetAt(end))
      isFound = true
      return this.heldSlice(position, end - position, endOffset)
    } finally {
      if (!isFound) this.#file.release()
    }
  }

  /**
   * Returns a slice of the segment file. The caller must already hold the file open; releasing the slice
   * releases that hold.
   */
  heldSlice(position: number, length: number, endOffset: number): LogSlice {
    const file = this.#file.held
    const read: LogSlice['read'] = async allocate => {
      const bytes = allocate(length)
      return (await file.read(bytes, position)) < length ? null : bytes
    }
    return { file, position, length, endOffset, read, release: () => this.#file.release() }
  }

  #knownPosition(offset: number): number | undefined {
    return this.#positions.get(offset) ?? (offset >= this.#nextOffset ? this.#sizeBytes : undefined)
  }

  /**
   * Returns the position of the first batch that ends at or after `offset`; the end of the file if there is
   * none.
   */
  async #search(offset: number): Promise<number> {
    const from = await this.indexedPosition(offset)
    return this.#hop(from, (batch, start) => (batch.lastOffset < offset ? null : start))
  }

  /**
   * Returns a batch boundary after `position` that is close to `max`, but not beyond it. If even the first
   * batch ends beyond `max`, returns the end of that batch. `offset` is where a reader continues, if the
   * headers that were read tell it. Either way, a sequential reader costs one read of the file.
   */
  async #boundaryBefore(position: number, max: number): Promise<{ position: number; offset: number | null }> {
    const indexed = await this.#offsets.lastTarget((bytes, at) => bytes.readInt32BE(at + 4) <= max)
    if (indexed > position) return { position: indexed, offset: null }
    let offset: number | null = null
    const end = await this.#hop(position, (batch, start, end) => {
      if (end > max && start > position) return start
      offset = batch.lastOffset + 1
      return end >= max ? end : null
    })
    if (offset !== null) this.#remember(offset, end)
    return { position: end, offset }
  }

  /**
   * Walks through the batch headers, starting at `from`, until `stopsAt` returns a position. Returns that
   * position, or the end of the file.
   */
  async #hop(
    from: number,
    stopsAt: (header: BatchCursor, start: number, end: number) => number | null,
  ): Promise<number> {
    const chunk = Buffer.allocUnsafe(headersChunkBytes)
    const header = new BatchCursor(chunk)
    let position = from
    while (position < this.#sizeBytes) {
      const count = await this.#file.held.read(chunk, position)
      // The file was truncated in the meantime.
      if (count < Math.min(batchHeaderBytes, this.#sizeBytes - position)) return position
      let at = 0
      do {
        header.start = at
        const end = at + batchOverheadBytes + chunk.readInt32BE(at + 8)
        if (end <= at + batchOverheadBytes || position + end > this.#sizeBytes)
          throw new CorruptBatchError(`${this.#file.path} has no batch at position ${position + at}`)
        const stop = stopsAt(header, position + at, position + end)
        if (stop !== null) return stop
        at = end
      } while (at + batchHeaderBytes <= count && position + at < this.#sizeBytes)
      position += at
    }
    return this.#sizeBytes
  }

  /**
   * Returns the base offset of the batch at `position`, and caches the batch's position, because the reader
   * will ask for that offset next.
   */
  async #baseOffsetAt(position: number): Promise<number> {
    const bytes = Buffer.allocUnsafe(baseOffsetBytes)
    // A follower has truncated its log in the meantime, so the slice cannot be read either.
    if ((await this.#file.held.read(bytes, position)) < baseOffsetBytes) return this.#nextOffset
    const offset = Number(bytes.readBigInt64BE(0))
    this.#remember(offset, position)
    return offset
  }

  #remember(offset: number, position: number): void {
    if (this.#positions.get(offset) !== position) this.#positions.add(offset, position)
  }

  /** Returns a position at or before the batch that holds `offset`. */
  async indexedPosition(offset: number): Promise<number> {
    const relativeOffset = offset - this.#baseOffset
    const position = await this.#offsets.lastTarget((bytes, at) => bytes.readInt32BE(at) <= relativeOffset)
    // If a damaged index entry points outside the file, scan from the start. Otherwise the segment would
    // appear to be empty.
    return position >= 0 && position <= this.#sizeBytes ? position : 0
  }

  /**
   * Visits the batches in order, starting with the batch that contains `offset`. Resolves to true if the scan
   * reached the end of the segment.
   */
  scan(offset: number, visit: (batch: BatchCursor, position: number) => boolean): Promise<boolean> {
    return this.#file.use(async file => {
      const end = this.#sizeBytes
      const position = offset <= this.#baseOffset ? 0 : await this.indexedPosition(offset)
      return (
        (await scanBatches(
          file,
          position,
          end,
          (batch, at) => batch.lastOffset < offset || visit(batch, at),
        )) === end
      )
    })
  }
}
