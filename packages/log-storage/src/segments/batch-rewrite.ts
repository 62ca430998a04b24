import { BatchCursor, batchHeaderBytes, buildBatch, compress, decompress } from '@vivarium/kafka-protocol'
import { headerAt, sealBatch } from '@vivarium/kafka-protocol/internal'

const codecBits = 7
const horizonBit = 64
const maxRecordBytes = 256 * 1024 * 1024

/** Returns the decompressed records of a batch. */
export function recordBytesOf(batch: BatchCursor): Buffer {
  const stored = batch.buffer.subarray(batch.start + batchHeaderBytes, batch.position)
  return decompress(batch.compression, stored, maxRecordBytes)
}

/**
 * Returns a copy of the batch with different records. Offsets, sequence numbers, producer id, and all fields
 * that `header` does not set stay the same.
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
  const attributes = (batch.attributes & ~codecBits) | compression
  result.writeInt16BE(deleteHorizonMs === null ? attributes : attributes | horizonBit, headerAt.attributes)
  if (deleteHorizonMs !== null) result.writeBigInt64BE(BigInt(deleteHorizonMs), headerAt.baseTimestamp)
  result.writeBigInt64BE(BigInt(header.maxTimestampMs ?? batch.maxTimestampMs), headerAt.maxTimestamp)
  result.writeInt32BE(header.count ?? batch.recordCount, headerAt.recordCount)
  return sealBatch(result)
}

/** Returns the batch without its records. It still carries its producer's sequence numbers and epoch. */
export function withoutRecords(batch: BatchCursor): Buffer {
  const header = Buffer.from(batch.buffer.subarray(batch.start, batch.start + batchHeaderBytes))
  header.writeInt16BE(batch.attributes & ~(codecBits | horizonBit), headerAt.attributes)
  header.writeBigInt64BE(-1n, headerAt.baseTimestamp)
  header.writeInt32BE(0, headerAt.recordCount)
  return sealBatch(header)
}

/** Returns an empty batch that spans the given offsets, so that consumers and followers skip over them. */
export function emptyBatch(baseOffset: number, nextOffset: number, partitionLeaderEpoch: number): Buffer {
  const records = [{ key: null, value: null, timestampMs: -1 }]
  const batch = buildBatch({ records, baseOffset, partitionLeaderEpoch })
  batch.writeInt32BE(nextOffset - 1 - baseOffset, headerAt.lastOffsetDelta)
  return withoutRecords(new BatchCursor(batch))
}
