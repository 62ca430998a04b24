import { crc32c } from '@vivarium/bytes/crc32c'

/** The position of each field in the header of a record batch. */
export const headerAt = {
  baseOffset: 0,
  length: 8,
  partitionLeaderEpoch: 12,
  magic: 16,
  /** The checksum covers all bytes of the batch that follow this field. */
  crc: 17,
  attributes: 21,
  lastOffsetDelta: 23,
  baseTimestamp: 27,
  maxTimestamp: 35,
  producerId: 43,
  producerEpoch: 51,
  baseSequence: 53,
  recordCount: 57,
} as const

/** Writes the length and the checksum of a batch that is otherwise complete, and returns the batch. */
export function sealBatch(batch: Buffer): Buffer {
  batch.writeInt32BE(batch.length - headerAt.partitionLeaderEpoch, headerAt.length)
  batch.writeUInt32BE(crc32c(batch.subarray(headerAt.attributes)), headerAt.crc)
  return batch
}
