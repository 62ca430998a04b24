import type { DiskFile } from '@vivarium/platform'
import { epochOf } from '@vivarium/zookeeper-protocol'
import { adler32 } from './adler32.ts'
import { endOfRecord, minEntryBytes, recordHeadBytes, zxidAt } from './log-format.ts'

/** Larger than most records. */
const searchedBytes = 4 * 1024 * 1024
const maxEpochsLater = 10_000n

/** Finds the first complete record after `position` with a later transaction than `zxid`. */
export async function nextRecord(
  file: DiskFile,
  sizeBytes: number,
  position: number,
  zxid: bigint,
): Promise<{ position: number; zxid: bigint } | null> {
  let window = Buffer.alloc(0)
  for (let at = position + 1; at < sizeBytes; ) {
    const chunk = Buffer.allocUnsafe(Math.min(searchedBytes, sizeBytes - at))
    const count = await file.read(chunk, at)
    if (count === 0) return null
    at += count
    const isRestBlank = isBlank(chunk.subarray(0, count))
    if (isRestBlank && isBlank(window)) continue
    window = Buffer.concat([window, chunk.subarray(0, count)])
    const found = firstRecord(window, zxid)
    if (found !== null) return { position: at - window.length + found.at, zxid: found.zxid }
    // Keep the end of the window, where the next record may begin.
    window = window.subarray(Math.max(0, window.length - searchedBytes))
  }
  return null
}

function firstRecord(bytes: Buffer, after: bigint): { at: number; zxid: bigint } | null {
  const shortest = recordHeadBytes + minEntryBytes + 1
  for (let at = 0; at + shortest <= bytes.length; at++) {
    // Larger records are not searched for, so the first byte of the length must be 0.
    if (bytes[at + 8] !== 0) continue
    const length = bytes.readInt32BE(at + 8)
    const end = at + recordHeadBytes + length
    if (length < minEntryBytes || end >= bytes.length || bytes[end] !== endOfRecord) continue
    const zxid = bytes.readBigInt64BE(at + recordHeadBytes + zxidAt)
    if (zxid <= after || epochOf(zxid) - epochOf(after) > maxEpochsLater) continue
    if (bytes.readUInt32BE(at + 4) === adler32(bytes.subarray(at + recordHeadBytes, end))) return { at, zxid }
  }
  return null
}

/**
 * Whether the record at `position` is complete, even if its length field is wrong. A complete record was
 * fully written, and may have been acknowledged. A torn write, in contrast, has no end mark, and lacks some
 * of the bytes that the checksum covers.
 */
export async function isWholeRecord(file: DiskFile, sizeBytes: number, position: number): Promise<boolean> {
  const space = Buffer.alloc(Math.min(searchedBytes, sizeBytes - position))
  const bytes = space.subarray(0, await file.read(space, position))
  const checksum = bytes.readUInt32BE(4)
  const claimedEnd = recordHeadBytes + bytes.readInt32BE(8)
  const hasOtherMark = claimedEnd > recordHeadBytes && claimedEnd < bytes.length && bytes[claimedEnd] !== 0
  if (hasOtherMark && adler32(bytes.subarray(recordHeadBytes, claimedEnd)) === checksum) return true
  let running = 1
  let from = recordHeadBytes
  for (let end = from; ; end++) {
    end = bytes.indexOf(endOfRecord, end)
    if (end === -1) return false
    running = adler32(bytes.subarray(from, end), running)
    from = end
    if (end - recordHeadBytes >= minEntryBytes && running === checksum) return true
  }
}

const zeros = Buffer.alloc(64 * 1024)

function isBlank(bytes: Buffer): boolean {
  for (let at = 0; at < bytes.length; at += zeros.length) {
    const end = Math.min(bytes.length, at + zeros.length)
    if (zeros.compare(bytes, at, end, 0, end - at) !== 0) return false
  }
  return true
}
