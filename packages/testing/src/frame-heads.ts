/** The number of bytes to keep from the start of each frame, after the length prefix. */
const headBytes = 12

/**
 * Finds the first bytes of each frame in a stream. Keeps no reference to the stream's buffers, because a
 * server may reuse them.
 */
export class FrameHeads {
  /** Length and first bytes of the current frame. */
  readonly #head = Buffer.alloc(4 + headBytes)
  #filled = 0
  /** Bytes of the current frame that follow its head and have not arrived yet. */
  #left = 0

  push(bytes: Uint8Array, onFrame: (head: Buffer, length: number) => void): void {
    for (let at = 0; at < bytes.length; ) {
      if (this.#left > 0) {
        const skipped = Math.min(this.#left, bytes.length - at)
        this.#left -= skipped
        at += skipped
        continue
      }
      const taken = bytes.subarray(at, at + this.#wanted - this.#filled)
      this.#head.set(taken, this.#filled)
      this.#filled += taken.length
      at += taken.length
      if (this.#filled < 4 || this.#filled < this.#wanted) continue
      const length = this.#head.readInt32BE(0)
      this.#left = 4 + length - this.#filled
      onFrame(this.#head.subarray(4, this.#filled), length)
      this.#filled = 0
    }
  }

  /** Number of bytes that the head needs: first the length, then the kept part of the frame. */
  get #wanted(): number {
    return this.#filled < 4 ? 4 : 4 + Math.min(headBytes, this.#head.readInt32BE(0))
  }
}
