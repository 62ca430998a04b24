import { MalformedBytesError } from './byte-reader.ts'

/** How to handle frames above the limit. Without it, such a frame makes the stream unusable. */
export interface Oversized {
  /** Frames longer than this still make the stream unusable. */
  maxBytes: number
  /** Number of bytes that `onFrame` gets. The rest of the frame is discarded. */
  headBytes: number
  onFrame: (head: Buffer, length: number) => void
}

/** Called with a frame that is in `bytes` from `start` to `end`. */
type OnFrame = (bytes: Buffer, start: number, end: number) => void

/**
 * Splits a stream into frames as ZooKeeper and Kafka use them: an int32 length, then the payload.
 *
 * A frame that arrives in one chunk is a slice of that chunk. A frame that spans several chunks is assembled
 * with a single copy. The length is checked before memory is allocated.
 */
export class FrameDecoder {
  readonly #maxFrameBytes: number
  readonly #oversized: Oversized | null
  #chunks: Buffer[] = []
  #buffered = 0
  /** Bytes of an oversized frame that are still to be discarded. */
  #unwanted = 0

  constructor(maxFrameBytes: number, oversized: Oversized | null = null) {
    this.#maxFrameBytes = maxFrameBytes
    this.#oversized = oversized
  }

  /** Number of received bytes of an incomplete frame. */
  get bufferedBytes(): number {
    return this.#buffered
  }

  /** Length of the incomplete frame; 0 if it is not known yet. */
  get expectedBytes(): number {
    if (this.#buffered < 4) return 0
    const head = this.#chunks[0]!
    return head.length < 4 ? 0 : head.readInt32BE(0)
  }

  /**
   * Takes a received chunk and calls `onFrame` with each frame that is now complete, without its length
   * prefix. Throws a MalformedBytesError if a length is invalid; the stream is unusable from then on.
   */
  push(chunk: Buffer, onFrame: (frame: Buffer) => void): void {
    this.locate(chunk, (bytes, start, end) => onFrame(bytes.subarray(start, end)))
  }

  /** Like `push`, but passes the position of each frame instead of creating a slice. */
  locate(chunk: Buffer, onFrame: OnFrame): void {
    let at = this.#buffered === 0 ? 0 : chunk.length - this.#completeHeldFrame(chunk, onFrame).length
    if (this.#unwanted > 0) at += this.#discard(chunk.length - at)
    while (chunk.length - at >= 4) {
      const length = chunk.readInt32BE(at)
      const end = at + 4 + this.#keptLength(length)
      if (end > chunk.length) break
      const start = at + 4
      at = end
      if (length <= this.#maxFrameBytes) onFrame(chunk, start, end)
      else {
        this.#refuse(chunk.subarray(start, end), length)
        at += this.#discard(chunk.length - at)
      }
    }
    if (at < chunk.length) this.#hold(at === 0 ? chunk : chunk.subarray(at))
  }

  /**
   * Adds bytes from `chunk` to the partial frame that earlier chunks have left, and calls `onFrame` if that
   * completes the frame. Returns the unused rest of `chunk`, which is empty if the frame is still incomplete.
   */
  #completeHeldFrame(chunk: Buffer, onFrame: OnFrame): Buffer {
    let rest = chunk
    if (this.#buffered < 4) {
      const need = Math.min(4 - this.#buffered, rest.length)
      this.#hold(rest.subarray(0, need))
      rest = rest.subarray(need)
      if (this.#buffered < 4) return rest
      this.#chunks = [Buffer.concat(this.#chunks)]
    }
    const length = this.#chunks[0]!.readInt32BE(0)
    const missing = 4 + this.#keptLength(length) - this.#buffered
    if (rest.length < missing) {
      if (rest.length > 0) this.#hold(rest)
      return rest.subarray(rest.length)
    }
    this.#hold(rest.subarray(0, missing))
    const joined = Buffer.concat(this.#chunks, this.#buffered)
    this.#chunks = []
    this.#buffered = 0
    if (length <= this.#maxFrameBytes) onFrame(joined, 4, joined.length)
    else this.#refuse(joined.subarray(4), length)
    return rest.subarray(missing)
  }

  #refuse(head: Buffer, length: number): void {
    this.#unwanted = length - head.length
    this.#oversized!.onFrame(head, length)
  }

  #discard(available: number): number {
    const count = Math.min(this.#unwanted, available)
    this.#unwanted -= count
    return count
  }

  #hold(bytes: Buffer): void {
    this.#chunks.push(bytes)
    this.#buffered += bytes.length
  }

  /** Number of bytes to keep of a frame with this length. */
  #keptLength(length: number): number {
    if (length >= 0 && length <= this.#maxFrameBytes) return length
    if (length > 0 && this.#oversized !== null && length <= this.#oversized.maxBytes)
      return Math.min(length, this.#oversized.headBytes)
    throw new MalformedBytesError(`frame length ${length} is outside 0..${this.#maxFrameBytes}`)
  }
}
