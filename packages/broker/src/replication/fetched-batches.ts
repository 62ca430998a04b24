import { BatchCursor, CorruptBatchError } from '@vivarium/kafka-protocol'
import type { Partition } from './partition.ts'

/**
 * Checks the offsets and leader epochs, which no checksum covers, so that the leader's damage does not spread. Only the next batch
 * shows that one of them is too high, so a last batch with a jump is left for the next fetch. Throws a CorruptBatchError.
 */
export function plausibleBatches({ leaderEpoch }: Partition, records: Buffer): Buffer {
  let nextOffset = 0
  let epoch = -1
  let end = records.length
  for (const batch = new BatchCursor(records); batch.next(); nextOffset = batch.lastOffset + 1) {
    const { baseOffset, partitionLeaderEpoch: own, start } = batch
    if (baseOffset < nextOffset || own < -1 || (own < epoch && epoch > leaderEpoch))
      throw new CorruptBatchError(
        `the leader sent a batch with offset ${baseOffset} and epoch ${own} out of order`,
      )
    end = start > 0 && (baseOffset > nextOffset || own > leaderEpoch) ? start : records.length
    epoch = own
  }
  return end === records.length ? records : records.subarray(0, end)
}

/**
 * Whether compaction has removed records from these batches, or between them, in a range in which the
 * follower's log still counts as having all tombstones (see `outdated-followers.ts`).
 */
export function hasNewGaps({ log }: Partition, records: Buffer, leaderHighWatermark: number): boolean {
  // Only committed records are compacted, so a follower that is in sync never has to search.
  if (log.logEndOffset >= leaderHighWatermark) return false
  const isNew = (gapEnd: number) => gapEnd > log.expiredTombstones.endOffset && gapEnd <= leaderHighWatermark
  let nextOffset = log.logEndOffset
  for (const batch = new BatchCursor(records); batch.next(); nextOffset = batch.lastOffset + 1) {
    if (batch.isLegacy) continue
    const { baseOffset, lastOffset, recordCount } = batch
    if (baseOffset > nextOffset && isNew(baseOffset)) return true
    if (recordCount <= lastOffset - baseOffset && isNew(lastOffset + 1)) return true
  }
  return false
}
