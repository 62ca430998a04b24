import { MalformedBytesError } from '@vivarium/bytes'

/** Returned for a number with too many bytes. No length or count can be as large, so all checks reject it. */
const tooLarge = 2 ** 31 - 1
const maxVarlongBytes = 10
/** The lengths of key and value. */
const minHeaderBytes = 2

/** Called for each record; `timestampDelta` is relative to the batch. */
export type LookAtRecord = (timestampDelta: number, hasKey: boolean) => void

/**
 * Checks that the decompressed records of a batch are `count` valid records with consecutive offsets, and nothing else. Skips from
 * length to length without decoding keys and values, because brokers do this for everything they store. Returns the largest
 * timestamp, relative to the batch. Throws a MalformedBytesError.
 */
export function checkRecords(records: Uint8Array, count: number, look: LookAtRecord | null = null): number {
  const limit = records.length
  let at = 0
  let maxDelta = Number.NEGATIVE_INFINITY
  for (let index = 0; index < count; index++) {
    const length = varint(records, at)
    at = endOfNumber(records, at)
    const end = at + length
    if (length <= 0 || end > limit)
      refuse(index, `claims to have ${length} bytes, and ${limit - at} are left`)
    // One byte for attributes, which have no meaning yet.
    const timestampAt = at + 1
    at = endOfNumber(records, timestampAt)
    if (at - timestampAt > maxVarlongBytes) refuse(index, 'has an unterminated timestamp')
    if (varint(records, at) !== index) refuse(index, `has the offset ${varint(records, at)} in the batch`)
    at = endOfNumber(records, at)
    const keyBytes = varint(records, at)
    at = endOfNumber(records, at)
    if (keyBytes > 0) at += keyBytes
    const valueBytes = at < end ? varint(records, at) : tooLarge
    at = endOfNumber(records, at)
    if (valueBytes > 0) at += valueBytes
    const headers = at < end ? varint(records, at) : tooLarge
    at = endOfNumber(records, at)
    if (headers !== 0) at = endOfHeaders(records, at, end, headers)
    if (at !== end) refuse(index, 'does not end where its length says')
    const delta = varlong(records, timestampAt)
    if (delta > maxDelta) maxDelta = delta
    if (look !== null) look(delta, keyBytes >= 0)
  }
  if (at !== limit) throw new MalformedBytesError(`${limit - at} bytes follow the last of ${count} records`)
  return maxDelta
}

/** Returns a position past `limit` if the headers are malformed. */
function endOfHeaders(bytes: Uint8Array, from: number, limit: number, count: number): number {
  let at = from
  if (count < 0 || count > (limit - from) / minHeaderBytes) return tooLarge
  for (let i = 0; i < count; i++) {
    const keyBytes = varint(bytes, at)
    if (keyBytes < 0) return tooLarge
    at = endOfNumber(bytes, at) + keyBytes
    if (at >= limit) return tooLarge
    const valueBytes = varint(bytes, at)
    at = endOfNumber(bytes, at)
    if (valueBytes > 0) at += valueBytes
    if (at > limit) return tooLarge
  }
  return at
}

function refuse(index: number, problem: string): never {
  throw new MalformedBytesError(`record ${index} ${problem}`)
}

function endOfNumber(bytes: Uint8Array, from: number): number {
  let at = from
  while (bytes[at]! >= 0x80) at++
  return at + 1
}

/** Reads a zigzag number of up to five bytes. */
function varint(bytes: Uint8Array, at: number): number {
  const first = bytes[at]!
  if (first < 0x80) return (first >>> 1) ^ -(first & 1)
  const second = bytes[at + 1]!
  return second < 0x80 ? (((first & 0x7f) >>> 1) | (second << 6)) ^ -(first & 1) : longVarint(bytes, at)
}

function longVarint(bytes: Uint8Array, from: number): number {
  let value = 0
  for (let i = 0; i < 5; i++) {
    const byte = bytes[from + i]!
    value |= (byte & 0x7f) << (7 * i)
    if (byte < 0x80) return (value >>> 1) ^ -(value & 1)
  }
  return tooLarge
}

/** Reads a zigzag number of up to ten bytes. Arithmetic instead of shifts, because timestamps need more than 32 bits. */
function varlong(bytes: Uint8Array, from: number): number {
  let value = 0
  let factor = 1
  for (let at = from; ; at++) {
    const byte = bytes[at]!
    value += (byte & 0x7f) * factor
    if (byte < 0x80) return value % 2 === 0 ? value / 2 : -(value + 1) / 2
    factor *= 128
  }
}
