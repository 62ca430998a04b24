import { BatchCursor } from '@vivarium/kafka-protocol'
import { isEssential } from './disk-watch.ts'
import type { Partition } from './partition.ts'

/** A follower may use half of its disk's reserve, so that replicas which fill together stay in sync. */
export function hasSpace({ log, topic }: Partition): boolean {
  return log.reserve?.isCritical !== true || isEssential(topic)
}

/** Whether a follower can append these batches. Transaction markers may use the whole reserve. */
export function hasSpaceFor(partition: Partition, records: Buffer): boolean {
  if (hasSpace(partition)) return true
  for (const batch = new BatchCursor(records); batch.next(); ) if (!batch.isControl) return false
  return true
}
