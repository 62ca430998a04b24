import { ByteReader, MalformedBytesError } from '@vivarium/bytes'
import {
  BatchCursor,
  batchHeaderBytes,
  buildBatch,
  CorruptBatchError,
  decodeRecords,
  decompress,
} from '@vivarium/kafka-protocol'
import { MissingCodecError } from '@vivarium/kafka-protocol/internal'
import type { Decompressed } from './codecs.ts'
import { CodecError, DamagedRecordsError } from './errors.ts'
import type { Header, TimestampType } from './records.ts'

/**
 * An aborted transaction. Records of this producer from `firstOffset` up to the abort marker must be skipped.
 */
export interface AbortedTransaction {
  producerId: number
  firstOffset: number
}

const maxBatchBytes = 256 * 1024 * 1024
const noHeaders: readonly Header[] = []
const noBytes = Buffer.alloc(0)
const noBatches = new BatchCursor(noBytes)

/**
 * Iterates over fetched records without creating an object per record. `next` advances to the next record,
 * and stores its values in the cursor's fields. The key and value are in `buffer`, which the caller may keep.
 * The cursor skips control records, records of aborted transactions, and records before the offset `from`,
 * which arrive because brokers send whole batches.
 */
export class RecordCursor {
  buffer: Buffer = noBytes
  offset = -1
  timestampMs = -1
  /** Position of the key in `buffer`; −1 if the record has none. */
  keyStart = -1
  keyEnd = -1
  /** Position of the value in `buffer`; −1 for a tombstone. */
  valueStart = -1
  valueEnd = -1
  /** The size of the record before compression. */
  sizeBytes = 0
  #headersAt = 0
  /** The offset to fetch next: after the last complete batch. */
  readonly nextOffset: number
  readonly #from: number
  #batches: BatchCursor
  /** Aborted transactions that start at later records, in order. */
  readonly #aborted: AbortedTransaction[]
  readonly #abortedProducers = new Set<number>()
  #decompressed: Decompressed | undefined
  /** Offset of the last readable record before the current one. */
  #soundOffset = -1
  #at = 0
  #end = 0
  #left = 0
  #baseOffset = 0
  #baseTimestampMs = 0
  #appendTimeMs = -1

  constructor(
    bytes: Buffer,
    from: number,
    aborted: readonly AbortedTransaction[] = [],
    decompressed?: Decompressed,
  ) {
    this.#decompressed = decompressed
    this.#batches = new BatchCursor(bytes)
    this.#from = from
    this.nextOffset = endOf(bytes, from)
    this.#aborted = [...aborted].sort((a, b) => a.firstOffset - b.firstOffset)
  }

  /** The offset after the current batch, where reading can continue if that is damaged. */
  get nextBatchOffset(): number {
    return Math.max(this.#batches.lastOffset + 1, this.#from + 1)
  }

  /**
   * Moves to the next record. Returns false at the end. Throws a DamagedRecordsError if a batch cannot be
   * read; the next call continues after that batch. Throws a CorruptBatchError if the next batch cannot be
   * found, and a CodecError if this machine lacks the batch's codec.
   */
  next(): boolean {
    for (;;) {
      if (this.#left === 0 && !this.#batches.next()) return this.#finish()
      try {
        if (this.#left === 0) this.#openBatch()
        while (this.#left > 0) {
          this.#left--
          this.#readRecord()
          if (this.offset >= this.#from) return true
        }
      } catch (error) {
        throw this.#leaveBatch(error as Error)
      }
    }
  }

  /** Frees the bytes. Callers keep finished cursors, and each would keep a decompressed batch and a whole response. */
  #finish(): false {
    this.buffer = noBytes
    this.#batches = noBatches
    this.#decompressed = undefined
    return false
  }

  #leaveBatch(error: Error): Error {
    if (!(error instanceof MalformedBytesError || error instanceof CorruptBatchError)) return error
    this.#left = 0
    if (error.cause instanceof MissingCodecError) return new CodecError(error.message, { cause: error.cause })
    const { baseOffset, lastOffset } = this.#batches
    const firstOffset = Math.max(baseOffset, this.#from, this.#soundOffset + 1)
    this.offset = lastOffset
    return new DamagedRecordsError('', { firstOffset, nextOffset: lastOffset + 1 }, error)
  }

  /**
   * @internal The batch of the current record. Its `buffer` holds all fetched batches, control batches
   * included.
   */
  get batch(): BatchCursor {
    return this.#batches
  }

  /** The size of all its batches as they were fetched, and of what custom codecs have made of them. */
  get fetchedBytes(): number {
    let bytes = this.#batches.buffer.length
    for (const result of this.#decompressed?.values() ?? [])
      if (Buffer.isBuffer(result)) bytes += result.length
    return bytes
  }

  /** The size of the current batch after decompression; 0 if it was not compressed. */
  get decompressedBytes(): number {
    return this.buffer === this.#batches.buffer ? 0 : this.buffer.length
  }

  /** Position after the record in `buffer`. */
  get end(): number {
    return this.#at
  }

  get timestampType(): TimestampType {
    return this.#appendTimeMs >= 0 ? 'LogAppendTime' : 'CreateTime'
  }

  get key(): Buffer | null {
    return this.keyStart < 0 ? null : this.buffer.subarray(this.keyStart, this.keyEnd)
  }

  get value(): Buffer | null {
    return this.valueStart < 0 ? null : this.buffer.subarray(this.valueStart, this.valueEnd)
  }

  get headers(): readonly Header[] {
    if (!this.buffer[this.#headersAt]) return noHeaders
    const reader = new ByteReader(this.buffer, this.#headersAt, this.#end)
    const count = reader.varint()
    if (count < 0 || count > reader.remaining) throw new MalformedBytesError(`a record with ${count} headers`)
    const headers: Header[] = []
    while (headers.length < count) {
      const name = reader.utf8(reader.varint())
      const length = reader.varint()
      headers.push([name, length < 0 ? null : reader.slice(length)])
    }
    return headers
  }

  #openBatch(): void {
    const batch = this.#batches
    batch.validate()
    if (batch.isLegacy) return this.#openMessage(batch)
    if (batch.isTransactional && this.#isAborted(batch)) return
    if (batch.isControl) return
    if (batch.compression === 0) {
      this.buffer = batch.buffer
      this.#at = batch.start + batchHeaderBytes
      this.#end = batch.start + batch.sizeBytes
    } else {
      const stored = batch.buffer.subarray(batch.start + batchHeaderBytes, batch.start + batch.sizeBytes)
      const records =
        this.#decompressed?.get(batch.start) ?? decompress(batch.compression, stored, maxBatchBytes)
      if (records instanceof MalformedBytesError) throw records
      this.buffer = records
      this.#at = 0
      this.#end = this.buffer.length
    }
    this.#left = batch.recordCount
    this.#baseOffset = batch.baseOffset
    this.#baseTimestampMs = batch.baseTimestampMs
    this.#appendTimeMs = batch.isLogAppendTime ? batch.maxTimestampMs : -1
  }

  /**
   * Starts reading a message that has a format from before Kafka 0.11. Brokers send these messages
   * unconverted. Such a message contains either one record or several compressed records.
   */
  #openMessage({ buffer, start, sizeBytes, isLogAppendTime, maxTimestampMs }: BatchCursor): void {
    const records = [...decodeRecords(buffer.subarray(start, start + sizeBytes))]
    if (records.length === 0) return
    this.#baseOffset = records[0]!.offset
    this.#baseTimestampMs = records[0]!.timestampMs
    this.#appendTimeMs = isLogAppendTime ? maxTimestampMs : -1
    this.buffer = buildBatch({ baseOffset: this.#baseOffset, records })
    this.#at = batchHeaderBytes
    this.#end = this.buffer.length
    this.#left = records.length
  }

  /** Whether a batch belongs to an aborted transaction. Must be called for each batch in order. */
  #isAborted(batch: BatchCursor): boolean {
    const { producerId, lastOffset } = batch
    while (this.#aborted.length > 0 && this.#aborted[0]!.firstOffset <= lastOffset)
      this.#abortedProducers.add(this.#aborted.shift()!.producerId)
    if (!batch.isControl) return this.#abortedProducers.has(producerId)
    this.#abortedProducers.delete(producerId)
    return true
  }

  #readRecord(): void {
    this.#soundOffset = this.offset
    this.sizeBytes = this.#varint()
    const end = this.sizeBytes + this.#at
    if (end > this.#end) throw new MalformedBytesError(`a record ends at ${end}, its batch at ${this.#end}`)
    this.#at++
    const timestampMs = this.#varlong() + this.#baseTimestampMs
    this.timestampMs = this.#appendTimeMs >= 0 ? this.#appendTimeMs : timestampMs
    this.offset = this.#baseOffset + this.#varint()
    const keyLength = this.#varint()
    this.keyStart = keyLength < 0 ? -1 : this.#at
    if (keyLength > 0) this.#at += keyLength
    this.keyEnd = this.#at
    const valueLength = this.#varint()
    this.valueStart = valueLength < 0 ? -1 : this.#at
    if (valueLength > 0) this.#at += valueLength
    this.valueEnd = this.#at
    this.#headersAt = this.#at
    if (this.#at >= end) throw new MalformedBytesError(`a record is longer than its ${end} bytes`)
    this.#at = end
  }

  #varint(): number {
    const { buffer } = this
    let byte = buffer[this.#at++]!
    let raw = byte & 0x7f
    for (let shift = 7; byte >= 0x80; shift += 7) {
      if (shift > 28) throw new MalformedBytesError('a number in a record is too long')
      byte = buffer[this.#at++]!
      raw |= (byte & 0x7f) << shift
    }
    return (raw >>> 1) ^ -(raw & 1)
  }

  #varlong(): number {
    const { buffer } = this
    let byte = buffer[this.#at++]!
    let raw = byte & 0x7f
    for (let scale = 128; byte >= 0x80; scale *= 128) {
      if (scale > 2 ** 56) throw new MalformedBytesError('a timestamp is too long')
      byte = buffer[this.#at++]!
      raw += (byte & 0x7f) * scale
    }
    return raw % 2 === 0 ? raw / 2 : -(raw + 1) / 2
  }
}

function endOf(bytes: Buffer, from: number): number {
  const batches = new BatchCursor(bytes)
  let end = from
  while (batches.next()) end = Math.max(end, batches.lastOffset + 1)
  return end
}
