import type { DiskFile } from '@vivarium/platform'
import { isOutOfSpace } from '@vivarium/platform/internal'

/** At most this many bytes of zeros are written after the last record, and at most half of `preAllocSize`. */
const maxBytesAhead = 1024 * 1024
/** Apache's rule (FilePadding): the file is extended when less space than this is left. */
const minBytesLeft = 4096

/**
 * Preallocates a log file ahead of its records. As in Apache ZooKeeper, the file grows in large steps, so
 * that an fsync need not store a new file length. In addition, zeros are written ahead of the records to
 * allocate disk blocks, because an fsync that allocates blocks must also wait for the file system's journal.
 * PostgreSQL's wal_init_zero has the same purpose.
 *
 * Zeros and records are never written to the same range at the same time. They are written through separate
 * file handles. The kernel reports a failed write once to each handle, so neither writer can miss an error.
 */
export class LogPadding {
  readonly #records: DiskFile
  /** null: only the length of the file is extended. */
  readonly #zeros: DiskFile | null
  readonly #stepBytes: number
  readonly #aheadBytes: number
  /** Zeros for a single write. */
  readonly #piece: Buffer
  /** Length of the file. */
  #length: number
  /** End of the written zeros, or start of those that are being written. */
  #filledTo = 0
  #filling: Promise<void> | null = null
  #error: Error | null = null

  constructor(records: DiskFile, zeros: DiskFile | null, stepBytes: number, length: number) {
    this.#records = records
    this.#zeros = zeros
    this.#stepBytes = stepBytes
    this.#length = length
    this.#aheadBytes = Math.min(maxBytesAhead, Math.ceil(stepBytes / 2))
    this.#piece = Buffer.alloc(zeros === null ? 0 : Math.ceil(this.#aheadBytes / 2))
  }

  /** Resolves when records may be written up to `end`. Rejects if an earlier write has failed. */
  async reserve(end: number): Promise<void> {
    if (end + minBytesLeft >= this.#length) await this.#lengthen(end)
    if (this.#filling !== null && end > this.#filledTo) await this.#filling
    if (this.#error !== null) throw this.#error
    this.#fillBehind(end)
  }

  async close(): Promise<void> {
    await this.#filling
    await this.#zeros?.close()
  }

  async #lengthen(end: number): Promise<void> {
    let length = this.#length + this.#stepBytes
    while (end > length) length += this.#stepBytes
    await this.#records.write([Buffer.alloc(1)], length - 1)
    this.#length = length
  }

  #fillBehind(end: number): void {
    if (this.#zeros === null || this.#filling !== null || this.#filledTo - end >= this.#aheadBytes) return
    // If the records have caught up with the zeros, start the next zeros a little further ahead. The next
    // records can then be written into that gap without waiting for the zeros.
    const from = this.#filledTo > end ? this.#filledTo : end + Math.ceil(this.#aheadBytes / 16)
    const to = Math.min(from + this.#piece.length, this.#length)
    if (to <= from) return
    this.#filledTo = from
    this.#filling = this.#fill(this.#zeros, from, to)
  }

  async #fill(zeros: DiskFile, from: number, to: number): Promise<void> {
    try {
      await zeros.writeDurably([this.#piece.subarray(0, to - from)], from)
      this.#filledTo = to
    } catch (error) {
      // Ignore a full disk here. There may still be space for records, and their writes report their own
      // errors.
      if (!isOutOfSpace(error)) this.#error = error as Error
    }
    this.#filling = null
  }
}
