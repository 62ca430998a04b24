import type { Disk, DiskFile } from '@vivarium/platform'
import { adler32 } from './adler32.ts'
import { DataError, restoreFromBackup } from './data-error.ts'
import {
  endOfRecord,
  logHeaderBytes,
  logMagic,
  logVersion,
  maxEntryBytes,
  minEntryBytes,
  recordHeadBytes,
  recordOverheadBytes,
  zxidAt,
} from './log-format.ts'
import { isWholeRecord, nextRecord } from './log-search.ts'

const chunkBytes = 256 * 1024

const restoreOrRepair = `${restoreFromBackup}, or repair it with \`zkTxnLogToolkit.sh -r\`, which may lose that transaction`

/** A part of a log that is neither a valid record nor the end of the log. */
export class DamagedLog extends DataError {
  readonly path: string
  readonly position: number
  /** The last transaction of the file before it; null if there is none. */
  readonly before: bigint | null

  constructor(path: string, position: number, before: bigint | null, what: string, fix = restoreOrRepair) {
    super(path, `${what} at position ${position}`, fix)
    this.path = path
    this.position = position
    this.before = before
  }
}

/** One record of a log file. */
export interface LogRecord {
  zxid: bigint
  /** Header, body and digest. The memory is not reused. */
  entry: Buffer
  /** Position after the record. */
  end: number
}

/**
 * Reads the records of one log file in order, one batch per disk read. A position where no complete record
 * starts is either the end of the log or corruption. A record that may have been acknowledged is never
 * skipped:
 *
 * | found                                                  | left by                                  | result         |
 * |--------------------------------------------------------|------------------------------------------|----------------|
 * | zeros, or nothing                                      | preallocation                            | the log ends   |
 * | part of a record, then zeros or nothing                | power loss during a write                | the log ends   |
 * | either of them, but a later record follows             | disk that lost synced data               | DamagedLog     |
 * | complete record with a wrong length or end mark        | flipped bits                             | DamagedLog     |
 * | record with a wrong checksum, or an impossible length  | flipped bits                             | DamagedLog     |
 * | newest file without a complete header                  | crash while the file was being created   | no records     |
 * | older file without a complete header, or a foreign one | disk that lost synced data, or an operator | DataError    |
 */
export async function* readLogFile(disk: Disk, path: string, isNewest: boolean): AsyncGenerator<LogRecord[]> {
  const file = await disk.open(path, 'read')
  try {
    const reader = new RecordReader(path, file, await file.size())
    if (!(await reader.readHeader(isNewest))) return
    do {
      const { records, damage } = reader.takeWhole()
      // Yield these records before checking how the log ends. A caller that reads the log while it is being
      // written stops at a known zxid, and so never checks the unfinished end.
      if (records.length > 0) yield records
      if (damage !== null) throw damage
    } while (await reader.readOn())
    await reader.checkEnd()
  } finally {
    await file.close()
  }
}

/** Reads records from a file in order, with a buffer for large chunks. */
class RecordReader {
  readonly #path: string
  readonly #file: DiskFile
  readonly #sizeBytes: number
  /** Bytes that were read from the file but not returned yet. They end at `#readTo` in the file. */
  #bytes: Buffer = Buffer.alloc(0)
  #readTo = 0
  #lastZxid = 0n

  constructor(path: string, file: DiskFile, sizeBytes: number) {
    this.#path = path
    this.#file = file
    this.#sizeBytes = sizeBytes
  }

  get #position(): number {
    return this.#readTo - this.#bytes.length
  }

  #damaged(what: string): DamagedLog {
    return new DamagedLog(this.#path, this.#position, this.#lastZxid === 0n ? null : this.#lastZxid, what)
  }

  /** Returns false if the file has no complete header. */
  async readHeader(isNewest: boolean): Promise<boolean> {
    await this.#read(logHeaderBytes)
    if (this.#bytes.length < logHeaderBytes) {
      if (isNewest) return false
      throw new DataError(this.#path, 'the file is shorter than its header', restoreFromBackup)
    }
    if (this.#bytes.readInt32BE(0) !== logMagic || this.#bytes.readInt32BE(4) !== logVersion) {
      const fix = 'move the file out of the data directory'
      throw new DataError(this.#path, 'this is not a ZooKeeper transaction log', fix)
    }
    this.#bytes = this.#bytes.subarray(logHeaderBytes)
    return true
  }

  /** Returns the complete records in the buffer, up to the first corrupt one. */
  takeWhole(): { records: LogRecord[]; damage: DamagedLog | null } {
    const records: LogRecord[] = []
    for (let length = this.#wholeLength(); length !== null; length = this.#wholeLength()) {
      const entry = this.#bytes.subarray(recordHeadBytes, recordHeadBytes + length)
      if (this.#bytes.readUInt32BE(4) !== adler32(entry))
        return { records, damage: this.#damaged('a record with a wrong checksum') }
      if (length < minEntryBytes)
        return { records, damage: this.#damaged('a record too short for a transaction') }
      this.#lastZxid = entry.readBigInt64BE(zxidAt)
      this.#bytes = this.#bytes.subarray(length + recordOverheadBytes)
      records.push({ zxid: this.#lastZxid, entry, end: this.#position })
    }
    return { records, damage: null }
  }

  /** The length in the next record's header, which may be wrong; null if it has not been read yet. */
  #claimedLength(): number | null {
    return this.#bytes.length < recordHeadBytes ? null : this.#bytes.readInt32BE(8)
  }

  #wholeLength(): number | null {
    const length = this.#claimedLength()
    const isWhole = length !== null && length > 0 && this.#bytes[recordHeadBytes + length] === endOfRecord
    return isWhole ? length : null
  }

  /**
   * Reads more of the file, and returns whether the buffer now holds a complete record. If it does not,
   * `checkEnd` determines whether the log has ended or is corrupt.
   */
  async readOn(): Promise<boolean> {
    if (this.#claimedLength() === null) await this.#read(recordHeadBytes)
    const length = this.#claimedLength()
    if (length === null || length <= 0 || length > maxEntryBytes) return false
    await this.#read(length + recordOverheadBytes)
    return this.#wholeLength() !== null
  }

  /**
   * Reads until the buffer has `length` bytes. If the file is too short, reads nothing, so that a corrupt
   * length field cannot cause a huge allocation.
   */
  async #read(length: number): Promise<void> {
    if (length > this.#sizeBytes - this.#position) return
    while (this.#bytes.length < length) {
      const wanted = Math.max(chunkBytes, length - this.#bytes.length)
      const buffer = Buffer.allocUnsafe(this.#bytes.length + Math.min(wanted, this.#sizeBytes - this.#readTo))
      this.#bytes.copy(buffer)
      const count = await this.#file.read(buffer.subarray(this.#bytes.length), this.#readTo)
      if (count === 0) return
      this.#bytes = buffer.subarray(0, this.#bytes.length + count)
      this.#readTo += count
    }
  }

  /** Throws DamagedLog if this is not the end of the log. */
  async checkEnd(): Promise<void> {
    const length = this.#claimedLength()
    if (length === null) return
    if (length < 0 || length > maxEntryBytes)
      throw this.#damaged(`a record with an impossible length of ${length} bytes`)
    const isBlank = length === 0
    // Search for valid records after this position in older log files too. If the next file begins a new
    // epoch, the zxids would not reveal that transactions are missing from the end of this file.
    if ((await nextRecord(this.#file, this.#sizeBytes, this.#position, this.#lastZxid)) !== null)
      throw this.#damaged(
        isBlank ? 'an empty record before valid ones' : 'an incomplete record before valid ones',
      )
    const hasChecksum = this.#bytes.readUInt32BE(4) !== 0
    if ((!isBlank || hasChecksum) && (await isWholeRecord(this.#file, this.#sizeBytes, this.#position)))
      throw this.#damaged(
        isBlank ? 'a record with a wrong length' : 'a record with a wrong length or end mark',
      )
  }
}
