import { isLittleEndian } from './int64-words.ts'

/** Up to this length, computing the CRC in JavaScript is faster than a call into native code. */
const shortBytes = 128
const sliceBytes = 8

/** Loaded on first use, because loading it delays a server's start. */
let native: typeof import('node:zlib').crc32 | null = null

/** Tables for "slicing by 8": the contribution of each byte value at each of eight positions. */
const tables = new Int32Array(sliceBytes * 256)
for (let byte = 0; byte < 256; byte++) {
  let crc = byte
  for (let bit = 0; bit < 8; bit++) crc = (crc & 1) === 1 ? (crc >>> 1) ^ 0xedb8_8320 : crc >>> 1
  tables[byte] = crc
}
for (let at = 256; at < tables.length; at++) {
  const before = tables[at - 256]!
  tables[at] = (before >>> 8) ^ tables[before & 0xff]!
}

/**
 * Computes the CRC-32 (ISO 3309) of the first `length` bytes, as an unsigned number. To compute a CRC in
 * parts, set `seed` to the CRC of the preceding bytes.
 */
export function crc32(bytes: Uint8Array, seed = 0, length: number = bytes.length): number {
  if (length > shortBytes) {
    native ??= process.getBuiltinModule('node:zlib').crc32
    return native(length === bytes.length ? bytes : bytes.subarray(0, length), seed)
  }
  let crc = ~seed
  let at = 0
  for (; at + sliceBytes <= length; at += sliceBytes) {
    crc ^= bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)
    crc =
      tables[0x700 + (crc & 0xff)]! ^
      tables[0x600 + ((crc >>> 8) & 0xff)]! ^
      tables[0x500 + ((crc >>> 16) & 0xff)]! ^
      tables[0x400 + (crc >>> 24)]! ^
      tables[0x300 + bytes[at + 4]!]! ^
      tables[0x200 + bytes[at + 5]!]! ^
      tables[0x100 + bytes[at + 6]!]! ^
      tables[bytes[at + 7]!]!
  }
  for (; at < length; at++) crc = tables[(crc ^ bytes[at]!) & 0xff]! ^ (crc >>> 8)
  return ~crc >>> 0
}

/** Like `crc32`, for aligned memory. It reads four bytes at once, which takes half the time. */
export function crc32OfWords(words: Int32Array, length: number, seed = 0): number {
  if (!isLittleEndian) return crc32(new Uint8Array(words.buffer, words.byteOffset, length), seed)
  const sliceWords = sliceBytes / 4
  const end = length >> 2
  let crc = ~seed
  let at = 0
  for (; at + sliceWords <= end; at += sliceWords) {
    const first = crc ^ words[at]!
    const second = words[at + 1]!
    crc =
      tables[0x700 + (first & 0xff)]! ^
      tables[0x600 + ((first >>> 8) & 0xff)]! ^
      tables[0x500 + ((first >>> 16) & 0xff)]! ^
      tables[0x400 + (first >>> 24)]! ^
      tables[0x300 + (second & 0xff)]! ^
      tables[0x200 + ((second >>> 8) & 0xff)]! ^
      tables[0x100 + ((second >>> 16) & 0xff)]! ^
      tables[second >>> 24]!
  }
  for (let byte = at * 4; byte < length; byte++)
    crc = tables[(crc ^ (words[byte >> 2]! >>> ((byte & 3) * 8))) & 0xff]! ^ (crc >>> 8)
  return ~crc >>> 0
}
