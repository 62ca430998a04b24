import type { Buffer } from 'node:buffer'

/** Returns a DataView of the buffer's memory. */
export function viewOf({ buffer, byteOffset, length }: Buffer): DataView {
  return new DataView(buffer, byteOffset, length)
}

/**
 * Copies a few bytes from one view to another. For short copies this is faster than a call into native code.
 * The compiler keeps the 64-bit values in registers, so no bigints are created.
 */
export function copyBytes(from: DataView, start: number, into: DataView, at: number, length: number): void {
  let i = 0
  for (; i + 8 <= length; i += 8) into.setBigInt64(at + i, from.getBigInt64(start + i, true), true)
  if (i + 4 <= length) {
    into.setInt32(at + i, from.getInt32(start + i, true), true)
    i += 4
  }
  for (; i < length; i++) into.setInt8(at + i, from.getInt8(start + i))
}
