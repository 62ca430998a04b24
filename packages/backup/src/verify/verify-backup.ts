/**
 * Verifies that a backup can be restored. The verification needs no cluster.
 *
 * A digest shows only that an object is what the backup wrote. The verification therefore also processes the
 * data as a restore does: it checks each batch as a broker would before appending it, replays the groups'
 * positions, and parses the users, quotas and ACLs. A restore calls the same functions before it writes.
 */
import { ZnodeError } from '@vivarium/broker/internal'
import { pathProblem } from '@vivarium/zookeeper-protocol'
import { BackupError } from '../backup-error.ts'
import { scanBatches } from '../batches.ts'
import { forEachPartition, groupsOf } from '../repository/downloads.ts'
import {
  type Backup,
  partitionsOf,
  type SavedPartition,
  type SavedSegment,
  type SavedTopic,
  type SavedZnode,
  sizeOf,
} from '../repository/format.ts'
import { type RepositoryAccess, withLeasedBackup } from '../repository/leases.ts'
import { segmentName, znodesName } from '../repository/object-names.ts'
import { readPositions } from '../repository/saved-positions.ts'
import { entitiesAmong, mergeEntity } from '../znodes/entities.ts'
import { DamageReport } from './damage-report.ts'

type Reading = Pick<RepositoryAccess, 'repository' | 'reporter'>

/**
 * Verifies the backup `backupId`, or the newest backup if `backupId` is null. If there is damage, rejects
 * with the names of the damaged objects.
 */
export function verifyBackup(access: RepositoryAccess, backupId: string | null): Promise<Backup> {
  return withLeasedBackup(access, backupId, async backup => {
    const damage = new DamageReport()
    await verifyZnodes(access, backup).catch(error => damage.addForZnodes(error))
    await verifyRecords(access, backup.topics, damage)
    damage.throwIfDamaged()
    await readPositions(access.repository, backup)
    return backup
  })
}

/** Returns the znodes of a backup, after checking that a restore can write them. */
export async function verifyZnodes({ repository, reporter }: Reading, backup: Backup): Promise<SavedZnode[]> {
  const znodes = await repository.znodesOf(backup)
  const name = znodesName(backup.znodes)
  for (const { path } of znodes)
    if (pathProblem(path) !== null)
      throw repository.damaged(name, `${JSON.stringify(path)} is not a valid path`)
  try {
    for (const kind of ['config', 'acl'] as const)
      for (const entity of entitiesAmong(znodes, backup.chroot, kind)) mergeEntity(entity, null, reporter)
  } catch (error) {
    if (!(error instanceof ZnodeError)) throw error
    throw new BackupError(
      `Backup ${backup.id} cannot be restored as a whole, because ${error.message}. Fix: correct that znode and back up again, or restore with --topic or --skip-znodes`,
    )
  }
  return znodes
}

/**
 * Reads every batch of the given topics, and adds the damaged objects to `damage`. Returns, for each topic,
 * the lowest `maxTimestampMs` of its segments, which shows whether retention would delete restored records.
 */
export async function verifyRecords(
  { repository, reporter }: Reading,
  topics: readonly SavedTopic[],
  damage: DamageReport,
): Promise<Map<string, number>> {
  const partitions = partitionsOf(topics)
  const onBytes = reporter.progress('Verified', sizeOf(partitions))
  const oldestMs = new Map<string, number>()
  const verifySegment = async (partition: SavedPartition, segment: SavedSegment, offset: number) => {
    const bytes = await repository.batchesOf(partition, segment)
    const problem = problemOf(partition, segment, bytes, offset)
    if (problem !== null) throw repository.damaged(segmentName(partition, segment), problem)
    const { topic } = partition
    const { maxTimestampMs } = segment
    if (maxTimestampMs >= 0)
      oldestMs.set(topic, Math.min(maxTimestampMs, oldestMs.get(topic) ?? maxTimestampMs))
    onBytes(bytes.length)
  }
  await forEachPartition(partitions, async partition => {
    const noteDamage = (error: unknown) => damage.addForTopic(partition.topic, error)
    const segments = (await repository.segmentsOf(partition).catch(noteDamage)) ?? []
    let offset = partition.startOffset
    for (const group of groupsOf(segments)) {
      const checks: Promise<void>[] = []
      for (const segment of group) {
        checks.push(verifySegment(partition, segment, offset).catch(noteDamage))
        offset = segment.endOffset
      }
      await Promise.all(checks)
    }
  })
  return oldestMs
}

/**
 * Validates a backed-up segment that should continue its partition at `offset`. Returns a description of the
 * problem, or null.
 */
function problemOf(
  partition: SavedPartition,
  segment: SavedSegment,
  bytes: Buffer,
  offset: number,
): string | null {
  // The first segment may begin with records that were deleted after it was copied.
  const isFirst = offset === partition.startOffset
  const { batches, defect } = scanBatches(bytes, isFirst ? segment.startOffset : offset, isFirst)
  const last = batches.at(-1)
  if (defect !== null) return defect
  if (last?.endPosition !== bytes.length) return 'its last batch is incomplete'
  if (last.endOffset !== segment.endOffset)
    return `it ends at offset ${last.endOffset} instead of ${segment.endOffset}`
  if (last.endOffset > partition.endOffset)
    return `it reaches beyond the cut at offset ${partition.endOffset}`
  return null
}
