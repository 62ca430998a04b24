import { Buffer } from 'node:buffer'
import { copyBytes, viewOf } from './views.ts'

/** Up to this length, writing characters in JavaScript is faster than a call into native code. */
const shortText = 64

/** Writes big-endian values into a buffer that grows as needed. */
export class ByteWriter {
  #buffer: Buffer
  /** A view of the same memory, through which numbers are written faster. */
  #view: DataView
  #length = 0

  constructor(capacity = 256) {
    this.#buffer = Buffer.allocUnsafe(capacity)
    this.#view = viewOf(this.#buffer)
  }

  get length(): number {
    return this.#length
  }

  /** Reserves `count` bytes and returns the position of the first. The caller must write all of them. */
  reserve(count: number): number {
    const start = this.#length
    const end = start + count
    if (end > this.#buffer.length) {
      const grown = Buffer.allocUnsafe(Math.max(end, this.#buffer.length * 2))
      this.#buffer.copy(grown, 0, 0, start)
      this.#buffer = grown
      this.#view = viewOf(grown)
    }
    this.#length = end
    return start
  }

  int8(value: number): void {
    const at = this.reserve(1)
    this.#buffer.writeInt8(value, at)
  }

  uint8(value: number): void {
    const at = this.reserve(1)
    this.#buffer[at] = value
  }

  boolean(value: boolean): void {
    this.uint8(value ? 1 : 0)
  }

  int16(value: number): void {
    const at = this.reserve(2)
    this.#buffer.writeInt16BE(value, at)
  }

  uint16(value: number): void {
    const at = this.reserve(2)
    this.#buffer.writeUInt16BE(value, at)
  }

  int32(value: number): void {
    if (value !== (value | 0)) throw new RangeError(`${value} is not an int32`)
    const at = this.reserve(4)
    this.#view.setInt32(at, value)
  }

  uint32(value: number): void {
    if (value !== value >>> 0) throw new RangeError(`${value} is not a uint32`)
    const at = this.reserve(4)
    this.#view.setUint32(at, value)
  }

  int64(value: bigint): void {
    const at = this.reserve(8)
    this.#view.setBigInt64(at, value)
  }

  /** Writes a safe integer as an int64. */
  safeInt64(value: number): void {
    const at = this.reserve(8)
    this.#view.setInt32(at, Math.floor(value / 0x1_0000_0000))
    this.#view.setUint32(at + 4, value >>> 0)
  }

  float64(value: number): void {
    const at = this.reserve(8)
    this.#view.setFloat64(at, value)
  }

  unsignedVarint(value: number): void {
    let rest = value
    while (rest > 0x7f) {
      this.uint8((rest & 0x7f) | 0x80)
      rest = Math.floor(rest / 128)
    }
    this.uint8(rest)
  }

  /** Writes a 32-bit number in zig-zag encoding. */
  varint(value: number): void {
    this.unsignedVarint(((value << 1) ^ (value >> 31)) >>> 0)
  }

  /** Writes a number of at most 52 bits in zig-zag encoding. */
  varlong(value: number): void {
    this.unsignedVarint(value >= 0 ? value * 2 : -value * 2 - 1)
  }

  bytes(value: Uint8Array): void {
    const at = this.reserve(value.length)
    this.#buffer.set(value, at)
  }

  /** Copies a few bytes from a view. */
  copyView(source: DataView, start: number, end: number): void {
    const at = this.reserve(end - start)
    copyBytes(source, start, this.#view, at, end - start)
  }

  /** Copies bytes from a buffer, without creating a slice of it. */
  copy(source: Buffer, start: number, end: number): void {
    const at = this.reserve(end - start)
    source.copy(this.#buffer, at, start, end)
  }

  utf8(value: string, knownLength?: number): void {
    if (value.length <= shortText && this.#ascii(value)) return
    const byteLength = knownLength ?? Buffer.byteLength(value)
    const at = this.reserve(byteLength)
    this.#buffer.write(value, at, byteLength, 'utf8')
  }

  /** Writes the text if it is ASCII. Otherwise writes nothing and returns false. */
  #ascii(value: string): boolean {
    const { length } = value
    const start = this.reserve(length)
    const buffer = this.#buffer
    for (let i = 0; i < length; i++) {
      const code = value.charCodeAt(i)
      if (code > 0x7f) {
        this.#length = start
        return false
      }
      buffer[start + i] = code
    }
    return true
  }

  /** Overwrites four bytes, for example with a length that is known only at the end. */
  patchInt32(position: number, value: number): void {
    this.#view.setInt32(position, value)
  }

  patchInt64(position: number, value: bigint): void {
    this.#view.setBigInt64(position, value)
  }

  /** Drops everything after the first `length` bytes. */
  truncate(length: number): void {
    this.#length = length
  }

  /**
   * Returns the written bytes, starting at position `from`. The result shares memory with the writer, so it
   * changes when the writer is reused.
   */
  written(from = 0): Buffer {
    return this.#buffer.subarray(from, this.#length)
  }

  /** Empties the writer for reuse. Memory beyond `maxBytes` is released. */
  reset(maxBytes: number = Number.POSITIVE_INFINITY): void {
    this.#length = 0
    if (this.#buffer.length <= maxBytes) return
    this.#buffer = Buffer.allocUnsafe(maxBytes)
    this.#view = viewOf(this.#buffer)
  }
}
