import { MalformedBytesError } from '@vivarium/bytes'

/** Returned for a number with too many bytes. No length or count can be as large, so all checks reject it. */
const tooLarge = 2 ** 31 - 1
const maxVarintBytes = 5
const maxVarlongBytes = 10
/** The lengths of key and value. */
const minHeaderBytes = 2

type Cursor = { readonly bytes: Uint8Array; at: number }

/** Called for each record; `timestampDelta` is relative to the batch. */
export type LookAtRecord = (timestampDelta: number, hasKey: boolean) => void

/**
 * Checks that the decompressed records of a batch are `count` valid records with consecutive offsets, and
 * nothing else. Brokers run this check on every batch that they store, so for speed it reads only the lengths
 * of keys and values, and skips their contents. Returns the largest timestamp delta of the records. Throws a
 * MalformedBytesError if the check fails.
 */
export function checkRecords(records: Uint8Array, count: number, look: LookAtRecord | null = null): number {
  const limit = records.length
  const cursor = { bytes: records, at: 0 }
  let maxDelta = Number.NEGATIVE_INFINITY
  for (let index = 0; index < count; index++) {
    const length = varint(cursor)
    const end = cursor.at + length
    if (length <= 0 || end > limit)
      refuse(index, `claims to have ${length} bytes, and ${limit - cursor.at} are left`)
    // One byte for attributes, which have no meaning yet.
    const timestampAt = ++cursor.at
    let delta = varint(cursor)
    if (cursor.at - timestampAt > maxVarlongBytes) refuse(index, 'has an unterminated timestamp')
    if (cursor.at - timestampAt >= maxVarintBytes) delta = varlong(records, timestampAt)
    const offset = varint(cursor)
    if (offset !== index) refuse(index, `has the offset ${offset} in the batch`)
    const keyBytes = varint(cursor)
    if (keyBytes > 0) cursor.at += keyBytes
    const valueBytes = cursor.at < end ? varint(cursor) : tooLarge
    if (valueBytes > 0) cursor.at += valueBytes
    const headers = cursor.at < end ? varint(cursor) : tooLarge
    if (headers !== 0) cursor.at = endOfHeaders(records, cursor.at, end, headers)
    if (cursor.at !== end) refuse(index, 'does not end where its length says')
    if (delta > maxDelta) maxDelta = delta
    if (look !== null) look(delta, keyBytes >= 0)
  }
  if (cursor.at !== limit)
    throw new MalformedBytesError(`${limit - cursor.at} bytes follow the last of ${count} records`)
  return maxDelta
}

/** Returns a position past `limit` if the headers are malformed. */
function endOfHeaders(bytes: Uint8Array, at: number, limit: number, count: number): number {
  const cursor = { bytes, at }
  if (count < 0 || count > (limit - at) / minHeaderBytes) return tooLarge
  for (let i = 0; i < count; i++) {
    const keyBytes = varint(cursor)
    cursor.at += keyBytes
    if (keyBytes < 0 || cursor.at >= limit) return tooLarge
    const valueBytes = varint(cursor)
    if (valueBytes > 0) cursor.at += valueBytes
    if (cursor.at > limit) return tooLarge
  }
  return cursor.at
}

function refuse(index: number, problem: string): never {
  throw new MalformedBytesError(`record ${index} ${problem}`)
}

/**
 * Reads a zigzag varint of up to five bytes. A longer varint is consumed and yields `tooLarge`. Keep this
 * function short, so that the compiler inlines every call.
 */
function varint(cursor: Cursor): number {
  let byte = cursor.bytes[cursor.at++]!
  let value = byte & 0x7f
  for (let shift = 7; byte >= 0x80; shift += 7) {
    byte = cursor.bytes[cursor.at++]!
    value = shift < 7 * maxVarintBytes ? value | ((byte & 0x7f) << shift) : tooLarge << 1
  }
  return (value >>> 1) ^ -(value & 1)
}

/**
 * Reads a zigzag number of up to ten bytes. Uses arithmetic instead of bit shifts, because shifts are limited
 * to 32 bits and timestamps need more.
 */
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
