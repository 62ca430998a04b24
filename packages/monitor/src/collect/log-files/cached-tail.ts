import { Fifo } from '@vivarium/platform'

/**
 * This many bytes at the end of a remote file are cached, so that a server's last lines can be published
 * after the server has died.
 */
export const maxTailBytes = 8 * 2 ** 20
/** Small chunks are merged up to this size, which limits their number if lines arrive one at a time. */
const maxMergedBytes = 8 * 2 ** 10

/** The last bytes of a file, kept in memory as contiguous chunks. */
export class CachedTail {
  /** The file offset of the first cached byte. */
  start: number
  /** The file offset after the last cached byte. */
  end: number
  readonly #chunks = new Fifo<Buffer>()
  #lastChunkBytes = Number.POSITIVE_INFINITY

  constructor(position: number) {
    this.start = this.end = position
  }

  /** Adds the next bytes of the file, and evicts the chunks that lie before the last `maxTailBytes`. */
  append(bytes: Buffer): void {
    const previous = this.#lastChunkBytes + bytes.length <= maxMergedBytes ? this.#chunks.pop() : undefined
    // Copy the bytes, so that a short line does not keep a whole network frame or buffer pool in memory.
    const chunk = Buffer.allocUnsafeSlow((previous?.length ?? 0) + bytes.length)
    bytes.copy(chunk, previous?.copy(chunk) ?? 0)
    this.#chunks.push(chunk)
    this.#lastChunkBytes = chunk.length
    this.end += bytes.length
    while (this.end - this.start - this.#chunks.peek()!.length >= maxTailBytes)
      this.start += this.#chunks.shift()!.length
  }

  /** Copies bytes from a file offset, and returns their number. Returns null if the offset is not cached. */
  read(into: Buffer, position: number): number | null {
    if (position < this.start || position >= this.end) return null
    let count = 0
    let chunkStart = this.start
    for (const chunk of this.#chunks) {
      const skipped = position + count - chunkStart
      if (skipped < chunk.length) count += chunk.copy(into, count, skipped)
      if (count === into.length) break
      chunkStart += chunk.length
    }
    return count
  }
}
