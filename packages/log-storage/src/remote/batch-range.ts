import { BatchCursor, CorruptBatchError } from '@vivarium/kafka-protocol'
import type { RemoteSegment } from './remote-segment.ts'

/**
 * The position of a batch in a remote segment. `known` holds the bytes from that position on that have
 * already been downloaded.
 */
export interface ReadPosition {
  readonly position: number
  readonly known: Buffer
}

/** Whole batches of a remote segment, in memory. */
export class BatchRange {
  /** The position after the last batch. */
  readonly next: ReadPosition
  /** Memory that the range occupies. */
  readonly sizeBytes: number
  readonly #bytes: Buffer
  /** Offset after each batch, and the batch's end in `#bytes`. */
  readonly #nextOffsets: number[] = []
  readonly #ends: number[] = []

  /**
   * Finds the whole batches in `bytes`, starting with the batch that holds `offset`. The range ends before
   * the first corrupt batch. Throws a CorruptBatchError if the range would then be empty.
   */
  constructor(bytes: Buffer, position: number, offset: number, segment: RemoteSegment) {
    const batch = new BatchCursor(bytes)
    let start = 0
    let end = 0
    let known: Buffer | null = null
    for (let minOffset = segment.startOffset; ; minOffset = batch.lastOffset + 1) {
      try {
        if (!batch.next()) break
        batch.validate()
        // The checksum does not cover the base offset. The first batch of a log may begin before its segment.
        if (batch.lastOffset < minOffset || batch.lastOffset > segment.endOffset)
          throw new CorruptBatchError(`the offset ${batch.lastOffset} is out of order`)
      } catch (error) {
        if (this.isEmpty) throw error
        // The next range downloads the batch again.
        known = Buffer.alloc(0)
        break
      }
      end = batch.position
      if (batch.lastOffset < offset) {
        start = end
        continue
      }
      this.#nextOffsets.push(batch.lastOffset + 1)
      this.#ends.push(end - start)
    }
    this.#bytes = bytes.subarray(start, end)
    this.sizeBytes = bytes.length
    this.next = { position: position + end, known: known ?? bytes.subarray(end) }
  }

  get isEmpty(): boolean {
    return this.#ends.length === 0
  }

  /** Offset after the last batch. */
  get endOffset(): number {
    return this.#nextOffsets.at(-1)!
  }

  /**
   * Returns batches, starting with the batch that holds `offset`, and the offset after them. The first batch
   * is returned even if it exceeds `maxBytes` (KIP-74). No batch that extends past `upTo` is returned.
   * Returns null if no batch qualifies.
   */
  slice(offset: number, maxBytes: number, upTo: number): { bytes: Buffer; endOffset: number } | null {
    const first = this.#nextOffsets.findIndex(next => next > offset)
    const start = first <= 0 ? 0 : this.#ends[first - 1]!
    let last = first
    const fits = (index: number) =>
      index < this.#ends.length &&
      this.#nextOffsets[index]! <= upTo &&
      (index === first || this.#ends[index]! - start <= maxBytes)
    while (last !== -1 && fits(last)) last++
    if (last <= first) return null
    return {
      bytes: this.#bytes.subarray(start, this.#ends[last - 1]!),
      endOffset: this.#nextOffsets[last - 1]!,
    }
  }
}
