import { batchHeaderBytes, withCompressedRecords } from '@vivarium/kafka-protocol'
import { headerAt, sealBatch, writeInt64 } from '@vivarium/kafka-protocol/internal'
import { describe } from '../common/checks.ts'
import { KafkaError } from '../common/errors.ts'
import type { Content, OutgoingHeader } from '../common/records.ts'
import { BatchMemory } from './batch-memory.ts'

/**
 * Identifies the producer of a batch, so that brokers can drop duplicates. All fields are −1 if the producer
 * is not idempotent.
 */
export interface ProducerStamp {
  producerId: number
  producerEpoch: number
  baseSequence: number
  isTransactional: boolean
}

const noHeaders: readonly OutgoingHeader[] = []
const firstCapacity = 1024
const noMemory = Buffer.alloc(0)
/** Brokers refuse larger records, and the protocol cannot express more than 2 GiB. */
const maxRecordBytes = 2 ** 30
/** Latest time that a `Date` can hold. */
const lastTimestampMs = 8.64e15

/**
 * Throws if a record is invalid. Static types do not rule that out: for example, the type checker treats
 * `JSON.stringify(undefined)` as a string.
 */
export function checkRecord(
  key: Content,
  value: Content,
  timestampMs: number,
  headers: readonly OutgoingHeader[] = noHeaders,
): void {
  if (!isContent(key)) refuse('key', key)
  if (!isContent(value)) refuse('value', value)
  // −1 means that the record has no time.
  if (!(timestampMs >= -1 && timestampMs <= lastTimestampMs))
    throw new KafkaError(`a record's timestampMs is ${timestampMs}; it takes milliseconds since 1970`)
  if (headers.length === 0) return
  if (!Array.isArray(headers)) throw new KafkaError('the headers of a record must be [name, value] pairs')
  for (const [name, content] of headers) {
    if (typeof name !== 'string')
      throw new KafkaError(`a record has a header with the name ${describe(name)}; it takes a string`)
    if (!isContent(content)) refuse(`header '${name}'`, content)
  }
}

function isContent(value: unknown): value is Content {
  return value === null || typeof value === 'string' || value instanceof Uint8Array
}

function refuse(part: string, value: unknown): never {
  throw new KafkaError(
    `a record's ${part} is ${describe(value)}; it takes a string, a Buffer or Uint8Array, or null`,
  )
}

/** Encodes records of one partition into a batch (format 2), without an object per record. */
export class BatchWriter {
  readonly #memory: BatchMemory
  #buffer: Buffer
  #length = batchHeaderBytes
  #count = 0
  #baseTimestampMs = -1
  #maxTimestampMs = -1

  /**
   * The writer allocates at least `expectedBytes` up front, so that a large batch need not be copied as it
   * grows.
   */
  constructor(memory: BatchMemory = new BatchMemory(), expectedBytes = 0) {
    this.#memory = memory
    this.#buffer = memory.take(Math.max(firstCapacity, expectedBytes))
  }

  get recordCount(): number {
    return this.#count
  }

  get sizeBytes(): number {
    return this.#length
  }

  /** The encoded records, without the header. */
  get records(): Buffer {
    return this.#buffer.subarray(batchHeaderBytes, this.#length)
  }

  /** Throws if the record is invalid, and leaves the batch as it was. */
  append(
    key: Content,
    value: Content,
    timestampMs: number,
    headers: readonly OutgoingHeader[] = noHeaders,
  ): void {
    checkRecord(key, value, timestampMs, headers)
    const timeMs = Math.trunc(timestampMs)
    const baseMs = this.#count === 0 ? timeMs : this.#baseTimestampMs
    const delta = timeMs - baseMs
    const zigzagDelta = delta >= 0 ? delta * 2 : -delta * 2 - 1
    const keyBytes = lengthOf(key)
    const valueBytes = lengthOf(value)
    const bodyBytes =
      1 +
      sizeOfUnsigned(zigzagDelta) +
      sizeOfUnsigned(this.#count * 2) +
      sizeOfField(keyBytes) +
      sizeOfField(valueBytes) +
      (headers.length === 0 ? 1 : sizeOfHeaders(headers))
    if (bodyBytes > maxRecordBytes) throw new KafkaError(`a record of ${bodyBytes} bytes is too large`)
    this.#reserve(bodyBytes + 5)
    const buffer = this.#buffer
    let at = writeUnsigned(buffer, this.#length, bodyBytes * 2)
    buffer[at++] = 0
    at = writeUnsigned(buffer, at, zigzagDelta)
    at = writeUnsigned(buffer, at, this.#count * 2)
    at = writeField(buffer, at, key, keyBytes)
    at = writeField(buffer, at, value, valueBytes)
    at = writeUnsigned(buffer, at, headers.length * 2)
    for (const [name, content] of headers) {
      at = writeField(buffer, at, name, Buffer.byteLength(name))
      at = writeField(buffer, at, content, lengthOf(content))
    }
    this.#length = at
    this.#count++
    this.#baseTimestampMs = baseMs
    if (timeMs > this.#maxTimestampMs) this.#maxTimestampMs = timeMs
  }

  #reserve(bytes: number): void {
    const needed = this.#length + bytes
    if (needed <= this.#buffer.length) return
    const grown = this.#memory.take(Math.max(needed, this.#buffer.length * 2))
    this.#buffer.copy(grown, 0, 0, this.#length)
    this.release()
    this.#buffer = grown
  }

  /**
   * Releases the memory for other batches. The result of `finish` is then invalid, and no record can be
   * added.
   */
  release(): void {
    this.#memory.give(this.#buffer)
    this.#buffer = noMemory
  }

  /**
   * Returns the finished batch. Can be called again with another producer stamp. `compressed` holds the
   * batch's records if a custom codec has compressed them.
   */
  finish(stamp: ProducerStamp, compression: number, compressed: Buffer | null = null): Buffer {
    const batch =
      compressed === null
        ? withCompressedRecords(this.#buffer.subarray(0, this.#length), compression)
        : Buffer.concat([this.#buffer.subarray(0, batchHeaderBytes), compressed])
    batch.fill(0, 0, 8)
    batch.writeInt32BE(-1, headerAt.partitionLeaderEpoch)
    batch[headerAt.magic] = 2
    batch.writeInt16BE(compression | (stamp.isTransactional ? 16 : 0), headerAt.attributes)
    batch.writeInt32BE(this.#count - 1, headerAt.lastOffsetDelta)
    writeInt64(batch, this.#baseTimestampMs, headerAt.baseTimestamp)
    writeInt64(batch, this.#maxTimestampMs, headerAt.maxTimestamp)
    writeInt64(batch, stamp.producerId, headerAt.producerId)
    batch.writeInt16BE(stamp.producerEpoch, headerAt.producerEpoch)
    batch.writeInt32BE(stamp.baseSequence, headerAt.baseSequence)
    batch.writeInt32BE(this.#count, headerAt.recordCount)
    return sealBatch(batch)
  }
}

/** Length in bytes; −1 for null. */
function lengthOf(content: Content): number {
  if (content === null) return -1
  return typeof content === 'string' ? Buffer.byteLength(content) : content.length
}

function sizeOfField(length: number): number {
  return length < 0 ? 1 : sizeOfUnsigned(length * 2) + length
}

function sizeOfHeaders(headers: readonly OutgoingHeader[]): number {
  let size = sizeOfUnsigned(headers.length * 2)
  for (const [name, value] of headers)
    size += sizeOfField(Buffer.byteLength(name)) + sizeOfField(lengthOf(value))
  return size
}

function sizeOfUnsigned(value: number): number {
  if (value < 0x80) return 1
  if (value < 0x4000) return 2
  if (value < 0x20_0000) return 3
  let size = 3
  for (let rest = value / 0x20_0000; rest >= 1; rest /= 128) size++
  return size
}

/** Writes a varint and returns the position after it. */
function writeUnsigned(buffer: Buffer, start: number, value: number): number {
  let at = start
  let rest = value
  while (rest > 0x7f) {
    buffer[at++] = (rest & 0x7f) | 0x80
    rest = rest < 0x8000_0000 ? rest >>> 7 : Math.floor(rest / 128)
  }
  buffer[at++] = rest
  return at
}

/** Writes a length and that many bytes. Returns the position after them. */
function writeField(buffer: Buffer, start: number, content: Content, length: number): number {
  if (content === null) {
    buffer[start] = 1
    return start + 1
  }
  const at = writeUnsigned(buffer, start, length * 2)
  if (typeof content === 'string') buffer.write(content, at, length, 'utf8')
  else buffer.set(content, at)
  return at + length
}
