import { MalformedBytesError } from '@vivarium/bytes'
import { type BatchCursor, decodeRecords } from '@vivarium/kafka-protocol'
import type { TimestampedOffset } from './segment-info.ts'

/** Returns the first record of the batch at or after `fromOffset` that is not older than `timestampMs`. */
export function firstSince(
  batch: BatchCursor,
  timestampMs: number,
  fromOffset: number,
): TimestampedOffset | null {
  return timestampsFrom(batch, fromOffset).find(record => record.timestampMs >= timestampMs) ?? null
}

/** Yields the batch's records from `fromOffset` on. As with Apache's brokers, a transaction marker counts too. */
export function* timestampsFrom(batch: BatchCursor, fromOffset: number): Generator<TimestampedOffset> {
  try {
    for (const { offset, timestampMs } of decodeRecords(batch.buffer.subarray(batch.start, batch.position)))
      if (offset >= fromOffset) yield { offset, timestampMs }
  } catch (error) {
    // An existing log may hold a batch with a valid checksum whose records are malformed. Skip
    // such records, because no consumer can start reading there.
    if (!(error instanceof MalformedBytesError)) throw error
  }
}
