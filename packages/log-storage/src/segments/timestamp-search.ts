import { MalformedBytesError } from '@vivarium/bytes'
import { type BatchCursor, decodeRecords } from '@vivarium/kafka-protocol'
import type { TimestampedOffset } from './segment-info.ts'

/** Returns the first record of the batch at or after `fromOffset` that is not older than `timestampMs`. */
export function firstSince(
  batch: BatchCursor,
  timestampMs: number,
  fromOffset: number,
): TimestampedOffset | null {
  try {
    for (const record of decodeRecords(batch.buffer.subarray(batch.start, batch.position)))
      if (record.timestampMs >= timestampMs && record.offset >= fromOffset)
        return { offset: record.offset, timestampMs: record.timestampMs }
  } catch (error) {
    // Earlier releases accepted any batch with a valid checksum, even if its records were malformed. Skip
    // such records, because no consumer can start reading there.
    if (!(error instanceof MalformedBytesError)) throw error
  }
  return null
}
