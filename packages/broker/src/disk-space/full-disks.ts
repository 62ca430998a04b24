/**
 * Decides what a broker may still write when a disk fills up.
 *
 * Apache Kafka treats a full disk as a failed disk, and takes the log directory offline. The operator then
 * cannot even delete a topic to make room. Instead, we keep a reserve of free space on each disk, and stop
 * each kind of write at its own threshold, the least important kind first:
 *
 *     free space below     consequence                                              decided by
 *     the headroom         a rebalance or drain plans no more replicas here         headroomBytes
 *     2 × reserve          this broker does not replace a leader with a full disk   hasSpaceToLead
 *     1½ × reserve         replicas that a reassignment is adding stop copying      mayCopy
 *     1 × reserve          producers are rejected, and leaders try to hand over     rejectsProducers
 *     ½ × reserve          followers stop appending records, and leave the ISR      mayAppendFetched
 *     nothing              the ballast file is deleted; after that, writes wait     DiskReserve
 *     (writes wait)        every leader hands over, coordinators included           isOutOfSpace
 *
 * This file holds the decisions. `DiskReserve`, which ZooKeeper servers use too, measures the free space.
 * `disk-watch.ts` frees space while a disk is full, and `extensions/repair/resignations.ts`
 * moves leadership away.
 * `blocked-replicas.ts` takes a replica offline if its change of role has to wait for space.
 *
 * Invariants:
 * - A lack of space never takes a log directory offline, and writes resume without a restart.
 * - New replicas stop copying before producers are rejected. A reassignment therefore cannot block producers,
 *   whichever tool started it.
 * - Followers keep appending with less free space than leaders need. Otherwise, replicas whose disks fill
 *   together would drop out of the ISR.
 * - Transaction markers and the coordinators' topics may use the whole reserve, so that consumers can go on
 *   reading and committing offsets.
 */
import { BatchCursor } from '@vivarium/kafka-protocol'
import type { PartitionLog } from '@vivarium/log-storage'

/**
 * The internal topics that hold the state of groups, transactions and tiered storage. Writes to these topics
 * may use the reserved disk space.
 */
const essentialTopics: ReadonlySet<string> = new Set([
  '__consumer_offsets',
  '__transaction_state',
  '__share_group_state',
  '__remote_log_metadata',
])

/**
 * Returns the free space that a rebalance must leave on a disk. `capacityBytes` is the size of the replicas
 * on the disk plus its free space.
 */
export function headroomBytes(capacityBytes: number, reserveBytes: number, maxUsedPercent: number): number {
  return Math.max(2 * reserveBytes, Math.ceil((capacityBytes * (100 - maxUsedPercent)) / 100))
}

/**
 * Whether the disk has room for `sizeBytes` more bytes of a new replica that a reassignment is still copying.
 */
export function mayCopy({ reserve }: PartitionLog, sizeBytes: number): boolean {
  return sizeBytes === 0 || reserve === undefined || reserve.hasSpaceForCopy(sizeBytes)
}

/** Whether the leader of this log must reject the records of producers for lack of space. */
export function rejectsProducers({ reserve, topic }: PartitionLog): boolean {
  return reserve?.isFull === true && !essentialTopics.has(topic)
}

/**
 * Whether a follower has enough free disk space to become leader without having to resign again soon. The
 * coordinators' topics may use the reserve, so their leaders need less.
 */
export function hasSpaceToLead({ reserve, topic }: PartitionLog): boolean {
  if (reserve === undefined) return false
  return essentialTopics.has(topic) ? !reserve.isExhausted : reserve.isAmple
}

/** Whether the leader of this log cannot write at all, not even a commit or a transaction marker. */
export function isOutOfSpace({ reserve }: PartitionLog): boolean {
  return reserve?.hasWaitingWrites === true
}

/**
 * Whether a follower has enough disk space to append records. Followers may use up to half of the reserved
 * space.
 */
export function hasSpaceToFollow({ reserve, topic }: PartitionLog): boolean {
  return reserve?.isCritical !== true || essentialTopics.has(topic)
}

/** Whether records that the log has already accepted cannot be written, because the disk has filled since. */
export function waitsForSpace({ reserve, safeOffset, logEndOffset }: PartitionLog): boolean {
  return reserve?.hasWaitingWrites === true && safeOffset < logEndOffset
}

/**
 * Whether a follower has enough disk space to append these batches. Transaction markers are always allowed,
 * and may use all of the reserved space.
 */
export function mayAppendFetched(log: PartitionLog, records: Buffer): boolean {
  if (hasSpaceToFollow(log)) return true
  for (const batch = new BatchCursor(records); batch.next(); ) if (!batch.isControl) return false
  return true
}
