import { crc32c } from '@vivarium/bytes/crc32c'
import {
  type BatchCursor,
  batchHeaderBytes,
  batchOverheadBytes,
  compress,
  decompress,
} from '@vivarium/kafka-protocol'

const codecBits = 7
const horizonBit = 64
const maxRecordBytes = 256 * 1024 * 1024

/** Returns the decompressed records of a batch. */
export function recordBytesOf(batch: BatchCursor): Buffer {
  const stored = batch.buffer.subarray(batch.start + batchHeaderBytes, batch.position)
  return decompress(batch.compression, stored, maxRecordBytes)
}

/**
 * Returns the batch with other records. Offsets, sequence numbers, producer, and everything that `header` leaves out stay the same.
 */
export function withRecords(
  batch: BatchCursor,
  records: Buffer,
  header: {
    count?: number
    compression?: number
    compressionLevel?: number | undefined
    maxTimestampMs?: number
    /** Replaces the base timestamp. The timestamps of the records must be relative to it. */
    deleteHorizonMs?: number | null
  } = {},
): Buffer {
  const { compression = batch.compression, deleteHorizonMs = null } = header
  const whole = batch.buffer.subarray(batch.start, batch.position)
  const stored = compress(compression, records, header.compressionLevel)
  const result = Buffer.concat([whole.subarray(0, batchHeaderBytes), stored])
  result.writeInt32BE(result.length - batchOverheadBytes, 8)
  const attributes = (batch.attributes & ~codecBits) | compression
  result.writeInt16BE(deleteHorizonMs === null ? attributes : attributes | horizonBit, 21)
  if (deleteHorizonMs !== null) result.writeBigInt64BE(BigInt(deleteHorizonMs), 27)
  result.writeBigInt64BE(BigInt(header.maxTimestampMs ?? batch.maxTimestampMs), 35)
  result.writeInt32BE(header.count ?? batch.recordCount, 57)
  return sealed(result)
}

/** Returns the batch without its records. It still carries its producer's sequence numbers and epoch. */
export function withoutRecords(batch: BatchCursor): Buffer {
  const header = Buffer.from(batch.buffer.subarray(batch.start, batch.start + batchHeaderBytes))
  header.writeInt32BE(batchHeaderBytes - batchOverheadBytes, 8)
  header.writeInt16BE(batch.attributes & ~(codecBits | horizonBit), 21)
  header.writeBigInt64BE(-1n, 27)
  header.writeInt32BE(0, 57)
  return sealed(header)
}

function sealed(batch: Buffer): Buffer {
  batch.writeUInt32BE(crc32c(batch.subarray(21)), 17)
  return batch
}
