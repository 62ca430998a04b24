import { BatchCursor, CorruptBatchError } from '@vivarium/kafka-protocol'
import type { Partition } from './partition.ts'

/**
 * Validates the offsets and leader epochs of fetched batches, and returns the batches that may be appended.
 * The checksum does not cover these fields, so corruption on the leader could otherwise spread to followers.
 *
 * An offset or epoch that is too high can be detected only by comparing it with the following batch. If the
 * last of several batches skips offsets or has an unexpectedly high epoch, that batch is therefore left for
 * the next fetch. Throws a CorruptBatchError if batches are out of order.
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
 * Whether the fetched batches have compaction gaps beyond `expiredTombstones.endOffset`. Tombstones may have
 * expired in such gaps, so the follower must raise that offset (see `outdated-followers.ts`).
 */
export function hasNewGaps({ log }: Partition, records: Buffer, leaderHighWatermark: number): boolean {
  // Compaction only removes records below the high watermark, so a follower that has reached it can skip the
  // search for gaps.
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

/**
 * If a damaged follower's log end offset lies inside the first fetched batch, returns that batch's base
 * offset, to which the follower must truncate. Returns null if the log ends elsewhere, or if truncating
 * would be unsafe.
 *
 * If the last batches of a log are unreadable, recovery takes the log end offset from the checkpoint files. A
 * damaged checkpoint can give an offset inside a batch. The normal repair then fails, because it replaces
 * only whole batches.
 *
 * Truncating is unsafe if the segment has an earlier corrupt batch. `truncateDiverging` would cut the segment
 * at that batch, which could delete the only intact copy of a later batch.
 */
export function incompleteBatchOffset({ log }: Partition, records: Buffer): number | null {
  if (!log.isDamaged) return null
  const batch = new BatchCursor(records)
  if (!batch.next() || batch.baseOffset >= log.logEndOffset) return null
  const isLost = log.damage
    .values()
    .flatMap(({ lost = [] }) => lost.slice(0, 1))
    .some(({ offset, nextOffset }) => offset <= batch.baseOffset && nextOffset === log.logEndOffset)
  return isLost ? batch.baseOffset : null
}
