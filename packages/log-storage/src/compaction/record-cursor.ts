import { MalformedBytesError } from '@vivarium/bytes'

/**
 * Iterates over the decompressed records of a batch without decoding them. The fields describe the current
 * record.
 */
export class RecordCursor {
  readonly bytes: Buffer
  /** Start of the record, including its length, and its end. */
  start = 0
  end = 0
  /** Start of the part after the timestamp: offset, key, value and headers. */
  restStart = 0
  timestampDelta = 0
  offsetDelta = 0
  /** −1 for a record without key. */
  keyStart = -1
  keyEnd = -1
  hasValue = false
  #at = 0

  constructor(bytes: Buffer) {
    this.bytes = bytes
  }

  /** Moves to the next record. Returns false at the end. Throws a MalformedBytesError. */
  next(): boolean {
    this.start = this.end
    if (this.start >= this.bytes.length) return false
    this.#at = this.start
    const length = this.#varint()
    this.end = this.#at + length
    if (length <= 0 || this.end > this.bytes.length)
      throw new MalformedBytesError(`a record at ${this.start} claims to have ${length} bytes`)
    this.#at++
    this.timestampDelta = this.#varint()
    this.restStart = this.#at
    this.offsetDelta = this.#varint()
    const keyLength = this.#varint()
    this.keyStart = keyLength < 0 ? -1 : this.#at
    this.keyEnd = keyLength < 0 ? -1 : this.#at + keyLength
    if (keyLength > 0) this.#at += keyLength
    this.hasValue = this.#varint() >= 0
    return true
  }

  /**
   * Reads a zigzag varint of up to ten bytes. Uses arithmetic instead of shifts, because timestamps need more
   * than 32 bits.
   */
  #varint(): number {
    const first = this.bytes[this.#at] ?? 0x80
    if (first < 0x80) {
      this.#at++
      return (first >>> 1) ^ -(first & 1)
    }
    let value = 0
    let factor = 1
    for (let i = 0; i < 10; i++) {
      const byte = this.bytes[this.#at++]
      if (byte === undefined) break
      value += (byte & 0x7f) * factor
      if (byte < 0x80) return (first & 1) === 0 ? value / 2 : -(value + 1) / 2
      factor *= 128
    }
    throw new MalformedBytesError(`a varint in the record at ${this.start} is not terminated`)
  }
}
