/**
 * Decodes LZ4 frames into the caller's memory. The native codec clears a whole block for each frame, which is 4 MB for a batch of
 * franz-go or Sarama, however small. Source: LZ4 Frame Format Description 1.6, and LZ4 Block Format Description.
 */

const magic = 0x184d2204
const flag = { independentBlocks: 0x20, blockChecksums: 0x10, contentSize: 8, contentChecksum: 4 }
/** Copies move 16 bytes at a time, and may pass the end by as many. */
const slackBytes = 16
/** A block ends with at least this many literals. */
const lastLiterals = 5

/** Returns the number of bytes in `output`; −1 unless `input` is exactly one valid frame without a dictionary, and fits. */
export function decodeLz4Frame(input: Buffer, output: Buffer): number {
  if (input.length < 11 || input.readUInt32LE(0) !== magic) return -1
  const from = viewOf(input)
  const to = viewOf(output)
  const flags = input[4]!
  const sizeId = input[5]! >> 4
  if ((flags & 0xc3) !== 0x40 || (input[5]! & 0x8f) !== 0 || sizeId < 4) return -1
  const maxBlockBytes = 1 << (8 + 2 * sizeId)
  let at = flags & flag.contentSize ? 14 : 6
  if (at >= input.length || input[at] !== ((xxHash32(from, 4, at) >>> 8) & 0xff)) return -1
  at++
  let length = 0
  for (;;) {
    if (at + 4 > input.length) return -1
    const header = from.getUint32(at, true)
    at += 4
    if (header === 0) break
    const end = at + (header & 0x7fffffff)
    const next = end + (flags & flag.blockChecksums ? 4 : 0)
    if (end === at || end - at > maxBlockBytes || next > input.length) return -1
    if (next > end && from.getInt32(end, true) !== xxHash32(from, at, end)) return -1
    const limit = Math.min(length + maxBlockBytes, output.length - slackBytes)
    const isStored = header >>> 31 === 1
    if (isStored) length = length + end - at > limit ? -1 : length + input.copy(output, length, at, end)
    else length = decodeBlock(from, at, end, to, length, flags & flag.independentBlocks ? length : 0, limit)
    if (length < 0) return -1
    at = next
  }
  if (flags & flag.contentSize && input.readBigUInt64LE(6) !== BigInt(length)) return -1
  if ((flags & flag.contentChecksum) === 0) return at === input.length ? length : -1
  return at + 4 === input.length && from.getInt32(at, true) === xxHash32(to, 0, length) ? length : -1
}

function viewOf({ buffer, byteOffset, length }: Buffer): DataView {
  return new DataView(buffer, byteOffset, length)
}

/** Writes from `outStart` up to `limit` at most. Matches may reach back to `windowStart`. Returns the end of the output, or −1. */
function decodeBlock(
  from: DataView,
  start: number,
  end: number,
  to: DataView,
  outStart: number,
  windowStart: number,
  limit: number,
): number {
  let at = start
  let out = outStart
  while (at < end) {
    const token = from.getUint8(at++)
    let literals = token >> 4
    for (let more = literals === 15 ? 255 : 0; more === 255; literals += more) {
      if (at >= end) return -1
      more = from.getUint8(at++)
    }
    if (literals > end - at || literals > limit - out) return -1
    if (at + literals + 16 <= end) {
      copy16(from, at, to, out)
      for (let i = 16; i < literals; i += 16) copy16(from, at + i, to, out + i)
    } else copyBytes(from, at, to, out, literals)
    at += literals
    out += literals
    if (at === end) return literals >= lastLiterals || out - literals === outStart ? out : -1
    if (at + 2 > end) return -1
    const distance = from.getUint16(at, true)
    at += 2
    let matched = (token & 15) + 4
    for (let more = matched === 19 ? 255 : 0; more === 255; matched += more) {
      if (at >= end) return -1
      more = from.getUint8(at++)
    }
    if (distance === 0 || distance > out - windowStart || matched > limit - out) return -1
    if (distance >= 8) {
      copy16(to, out - distance, to, out)
      for (let i = 16; i < matched; i += 16) copy16(to, out - distance + i, to, out + i)
    } else copyBytes(to, out - distance, to, out, matched)
    out += matched
  }
  return -1
}

/** Most literals and matches are this short. The compiler keeps the 64-bit values in registers. */
function copy16(from: DataView, at: number, to: DataView, out: number): void {
  to.setBigInt64(out, from.getBigInt64(at, true), true)
  to.setBigInt64(out + 8, from.getBigInt64(at + 8, true), true)
}

function copyBytes(from: DataView, at: number, to: DataView, out: number, count: number): void {
  for (let i = 0; i < count; i++) to.setUint8(out + i, from.getUint8(at + i))
}

const prime1 = 0x9e3779b1 | 0
const prime2 = 0x85ebca77 | 0
const prime3 = 0xc2b2ae3d | 0
const prime4 = 0x27d4eb2f
const prime5 = 0x165667b1

/** XXH32 with seed 0, as a signed integer. */
function xxHash32(bytes: DataView, start: number, end: number): number {
  let at = start
  let hash = prime5
  if (end - start >= 16) {
    let a = (prime1 + prime2) | 0
    let b = prime2
    let c = 0
    let d = -prime1 | 0
    for (; at + 16 <= end; at += 16) {
      a = mix(a, bytes.getInt32(at, true))
      b = mix(b, bytes.getInt32(at + 4, true))
      c = mix(c, bytes.getInt32(at + 8, true))
      d = mix(d, bytes.getInt32(at + 12, true))
    }
    hash = rotate(a, 1) + rotate(b, 7) + rotate(c, 12) + rotate(d, 18)
  }
  hash = (hash + end - start) | 0
  for (; at + 4 <= end; at += 4)
    hash = Math.imul(rotate((hash + Math.imul(bytes.getInt32(at, true), prime3)) | 0, 17), prime4)
  for (; at < end; at++)
    hash = Math.imul(rotate((hash + Math.imul(bytes.getUint8(at), prime5)) | 0, 11), prime1)
  hash = Math.imul(hash ^ (hash >>> 15), prime2)
  hash = Math.imul(hash ^ (hash >>> 13), prime3)
  return hash ^ (hash >>> 16)
}

function mix(lane: number, word: number): number {
  return Math.imul(rotate((lane + Math.imul(word, prime2)) | 0, 13), prime1)
}

function rotate(value: number, bits: number): number {
  return (value << bits) | (value >>> (32 - bits))
}
