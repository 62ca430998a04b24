/**
 * Decides at startup what happens to logs of the same partition in several directories.
 *
 *     cause                                                             resolution
 *     the broker crashed at the end of a move between directories       the logs are equal, and one is deleted
 *     a replica left a failed disk, and returned to another disk        the older log is deleted
 *     a topic was deleted and recreated while a disk had failed         the logs are set aside
 *
 * Only the controller knows which of two topic ids is current. The broker reopens the log with that id when
 * it gets its role. Invariant: a log is never deleted in favour of a log with another topic id.
 */
import type { Log } from '@vivarium/platform'
import type { PartitionLog } from '../partition-log.ts'
import type { LogDirectory } from './log-directory.ts'

export async function resolveDuplicateLogs(
  directories: readonly LogDirectory[],
  uniqueName: () => string,
  journal: Log,
): Promise<void> {
  const all = directories
    .filter(({ failure }) => failure === null)
    .flatMap(directory => Array.from(directory.partitions(), log => ({ directory, log })))
  for (const copies of Map.groupBy(all, ({ log }) => log.name).values()) {
    if (copies.length === 1) continue
    copies.sort((a, b) => newestFirst(a.log, b.log))
    const hasSeveralTopics = new Set(copies.flatMap(({ log }) => log.topicId ?? [])).size > 1
    for (const { directory, log } of copies) {
      const newest = copies.find(copy => !hasSeveralTopics || copy.log.topicId === log.topicId)!.log
      if (log !== newest) {
        journal.info(`Deleting ${log.folder}, because ${newest.folder} is at least as recent`)
        await directory.delete(log.topic, log.partition, uniqueName())
      } else if (hasSeveralTopics) {
        journal.warn(
          `Setting ${log.folder} aside, because another log directory has this partition with another topic id`,
        )
        const setAside = () => directory.setAside(log.topic, log.partition, uniqueName())
        if (log.topicId === null) await setAside()
        else await directory.kept.add(log, { reason: 'unassigned' }, setAside)
      }
    }
  }
}

function newestFirst(a: PartitionLog, b: PartitionLog): number {
  // Compare the last leader epochs before the end offsets, because the longer log may end with records that a
  // newer leader has truncated (KIP-101). If either log is empty and so has no epoch, only the offsets count.
  const [epochOfA, epochOfB] = [lastEpochOf(a), lastEpochOf(b)]
  if (epochOfA >= 0 && epochOfB >= 0 && epochOfA !== epochOfB) return epochOfB - epochOfA
  return b.logEndOffset - a.logEndOffset || b.logStartOffset - a.logStartOffset
}

function lastEpochOf({ leaderEpochs, logEndOffset }: PartitionLog): number {
  return leaderEpochs.epochOf(logEndOffset - 1)
}
