import { dirname } from 'node:path'
import { ByteWriter } from '@vivarium/bytes'
import type { Disk, DiskFile } from '@vivarium/platform'
import { epochOf } from '@vivarium/zookeeper-protocol'
import { adler32 } from './adler32.ts'
import { DataError } from './data-error.ts'
import { listFiles, zxidIn } from './file-names.ts'
import type { DamagedLog } from './log-file-reader.ts'
import {
  endOfRecord,
  follows,
  recordHeadBytes,
  recordOverheadBytes,
  writeRecord,
  zxidAt,
} from './log-format.ts'
import { nextRecord } from './log-search.ts'
import { namedBefore, readLog } from './txn-log-reader.ts'

/** A part of a log file whose records are lost. */
export interface LogDamage {
  readonly path: string
  /** The corruption ends at `end`, where the next record or the padding begins. */
  readonly start: number
  readonly end: number
  /** Whether only padding follows. Then the length of the last lost record may be unknown. */
  readonly isAtEnd: boolean
  /** The transactions before and after the corruption, in this file or the next; null if none follows. */
  readonly before: bigint
  readonly after: bigint | null
  /** The last lost transaction, if it is known. */
  readonly last: bigint | null
}

/** Number of bytes that are read at once. */
const chunkBytes = 1024 * 1024

/** Finds the end of the corruption that was found while reading the log. */
export async function damageOf(disk: Disk, met: DamagedLog): Promise<LogDamage> {
  const { path, position: start } = met
  const before = met.before ?? zxidIn(path)! - 1n
  const file = await disk.open(path, 'read')
  try {
    const sizeBytes = await file.size()
    const next = await nextRecord(file, sizeBytes, start, before)
    if (next !== null) {
      const { position: end, zxid: after } = next
      return { path, start, end, isAtEnd: false, before, after, last: lastBetween(before, after, 0n) }
    }
    const end = await endOfWritten(file, sizeBytes, start)
    const { after, named } = await beginOfNextFile(disk, path)
    return { path, start, end, isAtEnd: true, before, after, last: lastBetween(before, after, named) }
  } finally {
    await file.close()
  }
}

/**
 * Returns the zxid of the last transaction in the corrupt range, or null if it is unknown. Within an epoch,
 * that zxid follows from `after`, because zxids are consecutive. If a new epoch follows the range, the header
 * of the next log file may name the zxid (`named`).
 */
function lastBetween(before: bigint, after: bigint | null, named: bigint): bigint | null {
  const last = named === 0n && after !== null ? after - 1n : named
  return epochOf(last) === epochOf(before) && last > before ? last : null
}

/**
 * Returns the first zxid of the next log file (`after`), and the preceding zxid according to that file's
 * header (`named`). `after` is null if there is no next file.
 */
async function beginOfNextFile(disk: Disk, path: string): Promise<{ after: bigint | null; named: bigint }> {
  const files = await listFiles(disk, dirname(path), 'log')
  const next = files.find(({ zxid }) => zxid > zxidIn(path)!)
  if (next === undefined) return { after: null, named: 0n }
  return { after: next.zxid, named: await namedBefore(disk, next) }
}

/** Returns the position after which there are only zeros. */
async function endOfWritten(file: DiskFile, sizeBytes: number, start: number): Promise<number> {
  let end = start
  for (let at = start; at < sizeBytes; at += chunkBytes) {
    const chunk = Buffer.alloc(Math.min(chunkBytes, sizeBytes - at))
    await file.read(chunk, at)
    const last = chunk.findLastIndex(byte => byte !== 0)
    if (last !== -1) end = at + last + 1
  }
  return end
}

/**
 * Returns at most `maxBytes` of the records after transaction `before`, in the log file format, for a peer
 * that is repairing its corrupt log.
 */
export async function recordsAfter(
  disk: Disk,
  folder: string,
  before: bigint,
  maxBytes: number,
): Promise<Buffer> {
  const out = new ByteWriter()
  let last = before
  try {
    for await (const { records, behind } of readLog(disk, folder, before + 1n)) {
      if (behind > last) break
      for (const { zxid, entry } of records) {
        const bytes = entry.length + recordOverheadBytes
        if (!follows(zxid, last) || out.length + bytes > maxBytes) return out.written()
        writeRecord(out, entry)
        last = zxid
      }
    }
  } catch (error) {
    // The records before the corruption in this log are valid.
    if (!(error instanceof DataError)) throw error
  }
  return out.written()
}

/**
 * Replaces corrupt records with records from another server's log. Returns false and changes nothing unless
 * the replacements are provably the lost records:
 * - If valid records follow the corrupt range, the replacements must fill the gap exactly.
 * - Either their zxids are the only possible zxids for the gap, or each replacement matches what is left of
 *   its corrupt record.
 */
export async function repairLog(disk: Disk, damage: LogDamage, records: Buffer): Promise<boolean> {
  const file = await disk.open(damage.path, 'read-write')
  try {
    const left = Buffer.alloc(damage.end - damage.start)
    await file.read(left, damage.start)
    const fitting = fittingRecords(damage, left, records)
    if (fitting === null) return false
    const rest = Buffer.alloc(Math.max(0, left.length - fitting.length))
    await file.writeDurably([fitting, rest], damage.start)
    return true
  } finally {
    await file.close()
  }
}

function fittingRecords(damage: LogDamage, left: Buffer, records: Buffer): Buffer | null {
  const { before, after, last, isAtEnd } = damage
  let newest = before
  let at = 0
  while (last !== null ? newest < last : at < left.length) {
    const record = recordAt(records, at)
    if (record === null) return null
    const zxid = record.readBigInt64BE(recordHeadBytes + zxidAt)
    if (!follows(zxid, newest)) return null
    if (last === null && !resembles(record, left.subarray(at, at + record.length))) return null
    newest = zxid
    at += record.length
  }
  if (last !== null ? newest !== last : after !== null && !follows(after, newest)) return null
  if (at === 0) return null
  if (!isAtEnd && at !== left.length) return null
  return records.subarray(0, at)
}

/** Returns a complete record of another server; null if there is none or it is corrupt. */
function recordAt(records: Buffer, at: number): Buffer | null {
  if (records.length - at < recordHeadBytes) return null
  const length = records.readInt32BE(at + 8)
  const end = at + recordHeadBytes + length + 1
  if (length < zxidAt + 8 || end > records.length || records[end - 1] !== endOfRecord) return null
  const entry = records.subarray(at + recordHeadBytes, end - 1)
  return adler32(entry) === records.readUInt32BE(at + 4) ? records.subarray(at, end) : null
}

/** Positions of the checksum and the zxid in a record. */
const checksum = [4, 8] as const
const zxidOf = [recordHeadBytes + zxidAt, recordHeadBytes + zxidAt + 8] as const
/** Maximum number of bytes that may differ in a record with some flipped bits. */
const maxFlippedBytes = 8

/**
 * Whether `left`, the remains of a corrupt record, can only be a damaged copy of `record`. Unrelated records
 * are often similar, so a small number of differing bytes is not proof by itself. The zxid or the checksum
 * must also match.
 */
function resembles(record: Buffer, left: Buffer): boolean {
  const isSame = ([start, end]: readonly [number, number]) =>
    left.length >= end && record.compare(left, start, end, start, end) === 0
  if (isSame(checksum) && isSame(zxidOf)) return true
  if (!isSame(checksum) && !isSame(zxidOf)) return false
  let different = record.length - left.length
  for (let i = 0; i < left.length && different <= maxFlippedBytes; i++) if (record[i] !== left[i]) different++
  return different <= maxFlippedBytes
}
