import { crc32 } from 'node:zlib'
import { MalformedBytesError } from '@vivarium/bytes'
import { decompress } from '../compression/compression.ts'
import { CorruptBatchError } from './batch.ts'

/** Size of the offset and length that precede each message. */
const overheadBytes = 12
/** Size of checksum, format, attributes, and the lengths of key and value. */
const minMessageBytes = 14

export interface LegacyMessage {
  offset: number
  /** −1 in format 0. */
  timestampMs: number
  key: Buffer | null
  value: Buffer | null
}

/**
 * Reads a message set of formats 0 and 1, used before Kafka 0.11. Messages may decompress to `maxBytes` in
 * total. Throws a CorruptBatchError if a checksum or size is wrong, and a MalformedBytesError if the contents
 * were already invalid when the checksum was computed.
 */
export function readMessages(set: Buffer, maxBytes: number): LegacyMessage[] {
  const messages: LegacyMessage[] = []
  let left = maxBytes
  const read = (bytes: Buffer, into: LegacyMessage[], isInner: boolean): void => {
    for (let at = 0; at < bytes.length; ) {
      const end = messageEnd(bytes, at)
      const magic = bytes[at + 16]!
      const attributes = bytes[at + 17]!
      const offset = Number(bytes.readBigInt64BE(at))
      const timestampMs = magic === 1 ? Number(bytes.readBigInt64BE(at + 18)) : -1
      const key = field(bytes, at + (magic === 1 ? 26 : 18), end)
      const value = field(bytes, key.end, end)
      at = end
      if ((attributes & 7) === 0) {
        into.push({ offset, timestampMs, key: key.bytes, value: value.bytes })
        continue
      }
      if (isInner || value.bytes === null || (attributes & 7) > 3)
        throw new MalformedBytesError(`invalid compressed message before position ${end}`)
      const stored = decompress(attributes & 7, value.bytes, left)
      left -= stored.length
      const inner: LegacyMessage[] = []
      read(stored, inner, true)
      if (inner.length === 0) throw new MalformedBytesError(`empty compressed message before position ${end}`)
      // The outer message has the offset of the last inner one; in format 1 the inner offsets are relative.
      const shift = magic === 1 ? offset - (inner.at(-1)?.offset ?? 0) : 0
      for (const message of inner) {
        message.offset += shift
        if ((attributes & 8) !== 0) message.timestampMs = timestampMs
        into.push(message)
      }
    }
  }
  read(set, messages, false)
  return messages
}

/** Checks the message that begins at `at` and returns its end. */
function messageEnd(set: Buffer, at: number): number {
  const size = set.length - at < overheadBytes ? -1 : set.readInt32BE(at + 8)
  const end = at + overheadBytes + size
  if (size < minMessageBytes || end > set.length)
    throw new CorruptBatchError(`invalid message size ${size} at position ${at}`)
  const magic = set[at + 16]!
  if (magic > 1) throw new CorruptBatchError(`the message at position ${at} has the unknown format ${magic}`)
  if (magic === 1 && size < minMessageBytes + 8)
    throw new CorruptBatchError(`invalid message size ${size} at position ${at}`)
  if (crc32(set.subarray(at + 16, end)) !== set.readUInt32BE(at + 12))
    throw new CorruptBatchError(`the checksum of the message at position ${at} does not match`)
  return end
}

/** Reads a key or value: its length, or −1 for null, then the bytes. */
function field(set: Buffer, at: number, limit: number): { bytes: Buffer | null; end: number } {
  const length = at + 4 > limit ? -2 : set.readInt32BE(at)
  if (length === -1) return { bytes: null, end: at + 4 }
  if (length < 0 || at + 4 + length > limit)
    throw new MalformedBytesError(`invalid field length ${length} at position ${at}`)
  return { bytes: set.subarray(at + 4, at + 4 + length), end: at + 4 + length }
}
