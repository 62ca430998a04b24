import { crc32 } from 'node:zlib'
import { crc32c } from '@vivarium/bytes/crc32c'
import { headerAt, sealBatch } from './header.ts'

/** Size of a batch's header, which precedes its records. */
export const batchHeaderBytes = 61
/** Size of base offset and length, which the batch's length does not include. */
export const batchOverheadBytes = 12

/**
 * The size of the smallest message in formats 0 and 1. Such a message has only a checksum, the format
 * version, the attributes, and the lengths of the key and value.
 */
const minMessageBytes = 14
const legacyAt = { crc: 12, attributes: 17, timestamp: 18 } as const

export const compressionTypes = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const

/** The data is not a record batch, or its checksum is wrong. */
export class CorruptBatchError extends Error {
  override name = 'CorruptBatchError'
}

/**
 * Iterates over the record batches in a buffer without decoding their records:
 *
 *     const batch = new BatchCursor(buffer)
 *     while (batch.next()) console.log(batch.baseOffset, batch.recordCount)
 *
 * All properties read the current batch directly from the buffer.
 *
 * Logs from before Kafka 0.11 hold messages of formats 0 and 1 instead. Each message is treated as a batch
 * without a producer id or leader epoch. A compressed message stores the offset of its last record, so for
 * such a message, `baseOffset` is the last offset rather than the first.
 */
export class BatchCursor {
  readonly buffer: Buffer
  readonly end: number
  start = 0
  sizeBytes = 0
  #next: number

  constructor(buffer: Buffer, position = 0, end: number = buffer.length) {
    this.buffer = buffer
    this.end = end
    this.#next = position
  }

  /** Position after the current batch. */
  get position(): number {
    return this.#next
  }

  /**
   * Moves to the next batch. Returns false if no complete batch is left. Throws a CorruptBatchError if the
   * next batch has an invalid size.
   */
  next(): boolean {
    const start = this.#next
    if (this.end - start < batchOverheadBytes + minMessageBytes) return false
    const length = this.buffer.readInt32BE(start + headerAt.length)
    const smallest =
      this.buffer[start + headerAt.magic]! < 2 ? minMessageBytes : batchHeaderBytes - batchOverheadBytes
    if (length < smallest) throw new CorruptBatchError(`invalid batch size ${length} at position ${start}`)
    if (this.end - start < batchOverheadBytes + length) return false
    this.start = start
    this.sizeBytes = batchOverheadBytes + length
    this.#next = start + this.sizeBytes
    return true
  }

  get baseOffset(): number {
    return readInt64(this.buffer, this.start)
  }

  get lastOffset(): number {
    return this.baseOffset + this.lastOffsetDelta
  }

  get partitionLeaderEpoch(): number {
    return this.isLegacy ? -1 : this.buffer.readInt32BE(this.start + headerAt.partitionLeaderEpoch)
  }

  get magic(): number {
    return this.buffer[this.start + headerAt.magic]!
  }

  /** A message of format 0 or 1. */
  get isLegacy(): boolean {
    return this.magic < 2
  }

  get crc(): number {
    return this.buffer.readUInt32BE(this.start + headerAt.crc)
  }

  get attributes(): number {
    return this.isLegacy
      ? this.buffer[this.start + legacyAt.attributes]!
      : this.buffer.readInt16BE(this.start + headerAt.attributes)
  }

  /** Index into `compressionTypes`. */
  get compression(): number {
    return this.attributes & 7
  }

  get isLogAppendTime(): boolean {
    return (this.attributes & 8) !== 0
  }

  get isTransactional(): boolean {
    return (this.attributes & 16) !== 0
  }

  get isControl(): boolean {
    return (this.attributes & 32) !== 0
  }

  get lastOffsetDelta(): number {
    return this.isLegacy ? 0 : this.buffer.readInt32BE(this.start + headerAt.lastOffsetDelta)
  }

  get baseTimestampMs(): number {
    return readInt64(this.buffer, this.start + headerAt.baseTimestamp)
  }

  /**
   * The time after which compaction may remove the batch's tombstones, or its transaction marker if it is a
   * control batch. Null if the log cleaner has not processed the batch yet. The time is stored in the base
   * timestamp field (KAFKA-8522).
   */
  get deleteHorizonMs(): number | null {
    return !this.isLegacy && (this.attributes & 64) !== 0 ? this.baseTimestampMs : null
  }

  get maxTimestampMs(): number {
    if (this.isLegacy) return this.magic === 1 ? readInt64(this.buffer, this.start + legacyAt.timestamp) : -1
    return readInt64(this.buffer, this.start + headerAt.maxTimestamp)
  }

  /** −1 if the producer is not idempotent. */
  get producerId(): number {
    return this.isLegacy ? -1 : readInt64(this.buffer, this.start + headerAt.producerId)
  }

  get producerEpoch(): number {
    return this.isLegacy ? -1 : this.buffer.readInt16BE(this.start + headerAt.producerEpoch)
  }

  get baseSequence(): number {
    return this.isLegacy ? -1 : this.buffer.readInt32BE(this.start + headerAt.baseSequence)
  }

  /** Sequence number of the last record. It wraps from 2³¹−1 to 0. */
  get lastSequence(): number {
    return this.baseSequence < 0 ? -1 : (this.baseSequence + this.lastOffsetDelta) % 2 ** 31
  }

  get recordCount(): number {
    return this.buffer.readInt32BE(this.start + headerAt.recordCount)
  }

  /** Checks format, checksum and record count. Throws a CorruptBatchError. */
  validate(): void {
    if (this.isLegacy) return this.#validateMessage()
    if (this.magic !== 2)
      throw new CorruptBatchError(`the batch at position ${this.start} has format ${this.magic} instead of 2`)
    const computed = crc32c(
      this.buffer.subarray(this.start + headerAt.attributes, this.start + this.sizeBytes),
    )
    if (computed !== this.crc)
      throw new CorruptBatchError(`the checksum of the batch at position ${this.start} does not match`)
    if (this.recordCount < 0 || this.lastOffsetDelta < 0)
      throw new CorruptBatchError(
        `the batch at position ${this.start} claims to have ${this.recordCount} records`,
      )
  }

  #validateMessage(): void {
    const computed = crc32(this.buffer.subarray(this.start + headerAt.magic, this.start + this.sizeBytes))
    if (computed !== this.buffer.readUInt32BE(this.start + legacyAt.crc))
      throw new CorruptBatchError(`the checksum of the message at position ${this.start} does not match`)
  }

  /** Sets base offset and leader epoch. The checksum does not cover them, so it stays valid. */
  assign(baseOffset: number, leaderEpoch: number): void {
    writeInt64(this.buffer, baseOffset, this.start)
    this.buffer.writeInt32BE(leaderEpoch, this.start + headerAt.partitionLeaderEpoch)
  }

  /** Sets the timestamp of all records to the broker's time (LogAppendTime), and updates the checksum. */
  setLogAppendTime(timestampMs: number): void {
    this.buffer.writeInt16BE(this.attributes | 8, this.start + headerAt.attributes)
    this.setMaxTimestamp(timestampMs)
  }

  /** Sets the largest timestamp of the records, and updates the checksum. */
  setMaxTimestamp(timestampMs: number): void {
    writeInt64(this.buffer, timestampMs, this.start + headerAt.maxTimestamp)
    sealBatch(this.buffer.subarray(this.start, this.start + this.sizeBytes))
  }
}

function readInt64(buffer: Buffer, at: number): number {
  return buffer.readInt32BE(at) * 0x1_0000_0000 + buffer.readUInt32BE(at + 4)
}

export function writeInt64(buffer: Buffer, value: number, at: number): void {
  buffer.writeInt32BE(Math.floor(value / 0x1_0000_0000), at)
  buffer.writeUInt32BE(value >>> 0, at + 4)
}
