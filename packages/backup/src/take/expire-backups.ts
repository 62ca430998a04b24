// Applies a pruning rule, either after a backup or as a separate operation. This file decides which backups
// may be removed, and prune.ts removes them.
import { Admin } from '@vivarium/kafka-client'
import { BackupError } from '../backup-error.ts'
import {
  type ClusterLock,
  type Connections,
  clusterIdOf,
  lockCluster,
  repositoryAccess,
} from '../connections.ts'
import { expiredBackups, type PruningRule, prune, sweep } from '../repository/prune.ts'
import { activeMarkers, backupIdsOf, readRestoreMarkers } from '../restore-markers.ts'

/** Nothing is pruned if this machine's clock is further ahead of ZooKeeper's clock than this. */
const maxClockLeadMs = 24 * 3_600_000

/**
 * Prunes without taking a backup, and returns the ids of the pruned backups, newest first. Pruning writes no
 * new object, so it works even if the disk or bucket is too full for another backup.
 */
export async function pruneBackups(connections: Connections, isExpired: PruningRule): Promise<string[]> {
  const { cluster, repository } = connections
  const clusterId = await clusterIdOf(connections)
  await using lock = await lockCluster(connections)
  const newest = await repository.read(await repository.resolveId(null))
  // Pruning needs the lock of the cluster that was backed up, because only that lock excludes a running
  // backup.
  if (newest.clusterId !== clusterId)
    throw new BackupError(
      `${repository.address} has the backups of cluster ${newest.clusterId}, and this is ${clusterId}. Fix: connect to the cluster that was backed up`,
    )
  const ids = await repository.ids()
  const markers = await readRestoreMarkers(connections)
  const topics = await new Admin(cluster).describeTopics()
  const backupsInUse = backupIdsOf(activeMarkers(markers, topics, cluster.clock.wallMs()))
  const expired = await selectExpired(connections, lock, { ids, isExpired, backupsInUse })
  const pruning = { ...repositoryAccess(connections), checkLock: lock.check }
  const pruned = await prune(pruning, ids, expired)
  await sweep(pruning, await repository.listObjects())
  return pruned
}

/** Returns the backups that have expired and are safe to remove. `ids` lists all backups, oldest first. */
export async function selectExpired(
  { cluster, repository, reporter }: Connections,
  lock: ClusterLock,
  {
    ids,
    isExpired,
    backupsInUse,
  }: { ids: readonly string[]; isExpired: PruningRule; backupsInUse: ReadonlySet<string> },
): Promise<string[]> {
  const expired = new Set(await expiredBackups({ repository, reporter }, ids, isExpired))
  if (expired.size === 0) return []
  // Compare the local clock with ZooKeeper's. If the local clock has jumped ahead, all backups would seem to
  // have expired.
  const nowMs = cluster.clock.wallMs()
  const ensembleMs = await lock.ensembleTimeMs()
  if (nowMs - ensembleMs > maxClockLeadMs) {
    reporter.warn(
      `No backup is pruned, because this machine's clock shows ${new Date(nowMs).toISOString()}, but ZooKeeper's clock shows ${new Date(ensembleMs).toISOString()}. Fix: correct the clock that is wrong`,
    )
    return []
  }
  for (const id of backupsInUse)
    if (expired.delete(id))
      reporter.warn(
        `Backup ${id} is not pruned, because an unfinished restore needs it. Fix: repeat that restore, or delete its topics. A restore that has created no topic is forgotten after seven days`,
      )
  return [...expired]
}
