import { MalformedBytesError } from '@vivarium/bytes'
import type { Receiver } from '@vivarium/platform'

/** Size of the length that precedes each frame. */
const lengthBytes = 4
/** Memory for the bytes before the length of a frame is known, and for short frames. */
const shortBytes = 16 * 1024

/**
 * Splits the bytes of a connection into frames of `int32 length` + payload. A large frame is read into a
 * dedicated buffer, and the records that the application receives are slices of that buffer. Nothing is
 * copied, and no unrelated data keeps the buffer alive.
 */
export class Frames implements Receiver {
  readonly #maxFrameBytes: number
  readonly #onFrame: (frame: Buffer) => void
  /** Holds short frames until they are complete. */
  readonly #short = Buffer.allocUnsafeSlow(shortBytes)
  /** The long frame that is being received, without its length. */
  #long: Buffer | null = null
  /** Number of bytes in `#long`, or else in `#short`. */
  #filled = 0

  constructor(maxFrameBytes: number, onFrame: (frame: Buffer) => void) {
    this.#maxFrameBytes = maxFrameBytes
    this.#onFrame = onFrame
  }

  room(): Buffer {
    return (this.#long ?? this.#short).subarray(this.#filled)
  }

  /** Throws a MalformedBytesError if a length is invalid. The rest of the stream is then unusable. */
  received(byteCount: number): void {
    this.#filled += byteCount
    if (this.#long === null) return this.#divide()
    if (this.#filled < this.#long.length) return
    const frame = this.#long
    this.#long = null
    this.#filled = 0
    this.#onFrame(frame)
  }

  #divide(): void {
    const bytes = this.#short
    const end = this.#filled
    let at = 0
    while (end - at >= lengthBytes) {
      const start = at + lengthBytes
      const length = bytes.readInt32BE(at)
      if (length < 0 || length > this.#maxFrameBytes) {
        this.#filled = 0
        throw new MalformedBytesError(`frame length ${length} is outside 0..${this.#maxFrameBytes}`)
      }
      if (start + length > end) {
        if (lengthBytes + length <= bytes.length) break
        this.#long = Buffer.allocUnsafeSlow(length)
        this.#filled = bytes.copy(this.#long, 0, start, end)
        return
      }
      at = start + length
      // Without a copy, records would keep this memory, and the next frame would overwrite them.
      this.#onFrame(Buffer.from(bytes.subarray(start, at)))
    }
    bytes.copyWithin(0, at, end)
    this.#filled = end - at
  }
}
