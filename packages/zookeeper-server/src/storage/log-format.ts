import type { ByteWriter } from '@vivarium/bytes'
import { counterOf, epochOf } from '@vivarium/zookeeper-protocol'
import { adler32 } from './adler32.ts'

// A log file in Apache's format: a header, records, then zeros up to the end.

export const logMagic = 0x5a4b4c47
export const logVersion = 2
export const logHeaderBytes = 16
/**
 * The position of the header field that holds the last zxid before this file. The zxids alone cannot show a
 * gap before the first transaction of an epoch, because that transaction may follow any zxid. Without this
 * field, the loss of the previous file's tail would go unnoticed. Apache's servers use the field as `dbid`:
 * they write 0, and only ever print the value.
 */
export const beforeAt = 8

/** A record begins with its checksum, as 64 bits, and the length of its transaction. */
export const recordHeadBytes = 12
export const endOfRecord = 0x42
/** Bytes of a record in addition to its transaction: header and end mark. */
export const recordOverheadBytes = recordHeadBytes + 1
/** No transaction is shorter than its header. */
export const minEntryBytes = 32
/** Larger than any transaction, because jute.maxbuffer limits requests to 1 MiB. */
export const maxEntryBytes = 256 * 1024 * 1024
/** Position of the zxid in a transaction. */
export const zxidAt = 12

export function writeRecord(out: ByteWriter, entry: Buffer): void {
  out.int32(0)
  out.uint32(adler32(entry))
  out.int32(entry.length)
  out.bytes(entry)
  out.uint8(endOfRecord)
}

/**
 * Whether `zxid` can directly follow `before` in a log, with no transaction missing. Within an epoch, zxids
 * are consecutive, and each epoch starts with the counter 1.
 */
export function follows(zxid: bigint, before: bigint): boolean {
  return zxid === before + 1n || (epochOf(zxid) > epochOf(before) && counterOf(zxid) === 1n)
}
