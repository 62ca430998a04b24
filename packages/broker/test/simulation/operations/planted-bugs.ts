import type { PlantedBug } from '@vivarium/simulator'
import { type Features, requireFeatures } from './features.ts'

/** Each bug names the features without which no seed can find it. */
export const plantedBugs: Readonly<Record<string, PlantedBug & { needs: Partial<Features> }>> = {
  'a returning replica keeps the keys whose tombstones it has missed': {
    needs: { changesBrokers: true },
    file: 'broker/src/replication/outdated-followers.ts',
    right: 'return this.#copying.get(id) !== expiredTombstones.revision',
    wrong: 'return false',
  },
  'a purge leaves the old logs of a drained broker': {
    needs: { changesBrokers: true, changesTopics: true },
    file: 'broker/src/extensions/undelete/kept-topics.ts',
    right: 'for (const log of logs) await this.strayLogs.erase',
    wrong: "for (const log of logs.filter(log => log.reason === 'deleted')) await this.strayLogs.erase",
  },
  'a drain fills the disks': {
    needs: { changesBrokers: true, hasSmallDisks: true, hasFaults: false },
    file: 'broker/src/extensions/rebalance/measure.ts',
    right: 'totalBytes > 0 ? usableBytes : null',
    wrong: 'null',
    also: [
      {
        file: 'broker/src/disk-space/full-disks.ts',
        right: 'reserve.hasSpaceForCopy(sizeBytes)',
        wrong: 'true',
      },
    ],
  },
  'a rebalance waits silently for a broker with a full disk': {
    needs: { changesBrokers: true, hasSmallDisks: true, usesUpReserve: true },
    file: 'broker/src/extensions/rebalance/obstacles.ts',
    right: 'if (lagging === undefined) return null',
    wrong: 'return null',
    also: [
      {
        file: 'broker/src/extensions/rebalance/progress-watch.ts',
        right: 'const maxStallMs = 30_000',
        wrong: 'const maxStallMs = Infinity',
      },
    ],
  },
  'the offsets of all groups are removed in one ZooKeeper request': {
    needs: { hasManyGroups: true, hasSmallDisks: false },
    file: 'broker/src/metadata/many-znodes.ts',
    right: 'return inBatches(deletions, deletion => zookeeper.bytesOf(deletion))',
    wrong: 'return [deletions]',
  },
  'a deletion waits for a lost broker that has been drained': {
    needs: { changesBrokers: true, changesTopics: true },
    file: 'broker/src/controller/topic-deletion.ts',
    right: '    skipRetiredBrokers(context, topic)',
    wrong: '',
  },
  'a topic that is deleted during a reassignment returns with four replicas': {
    needs: { changesBrokers: true, changesTopics: true },
    file: 'broker/src/controller/topic-deletion.ts',
    right: '({ origin, leadership })',
    wrong: '({ replicas: origin, leadership })',
  },
  'an undelete fails because a consumer has recreated the topic': {
    needs: { changesTopics: true },
    file: 'kafka-client/src/admin/undelete.ts',
    right: 'ends.some(({ offset }) => offset > 0) ? `',
    wrong: 'ends.some(({ offset }) => offset >= 0) ? `',
  },
  'a transaction that ends while its topic is deleted gets no marker': {
    needs: { changesTopics: true, hasTransactions: true },
    file: 'broker/src/transactions/markers.ts',
    right: 'if (kept?.mustSave(delivery.transaction))',
    wrong: 'if (false)',
  },
  'the rebalancer throws a TypeError': {
    needs: { changesBrokers: true },
    file: 'broker/src/extensions/rebalance/round.ts',
    right: 'this.hasStarted = true',
    wrong: 'null.hasStarted = true',
  },
  'a backup judges expired tombstones by the current retention': {
    needs: { hasBackups: true },
    file: 'backup/src/take/tombstones.ts',
    right: 'if (earlier === null || earlier.configVersion !== later.configVersion) return true',
    wrong: 'if (earlier === null) return false',
  },
  'a backup saves a half-restored topic': {
    needs: { hasBackups: true },
    file: 'backup/src/take/cut.ts',
    right: "const isHalfRestored = origin !== undefined && configs[gateConfig] === '0'",
    wrong: 'const isHalfRestored = false',
  },
  'a repeated restore picks the newest backup': {
    needs: { hasBackups: true },
    file: 'backup/src/restore/restore-plan.ts',
    right: 'options.backupId ?? backupToContinue(connections, backupIds, state, options)',
    wrong: 'options.backupId ?? null',
  },
  'a restore writes into the chroot of another cluster': {
    needs: { hasBackups: true },
    file: 'backup/src/znodes/applications.ts',
    right: 'if (neighbours.some(neighbour => belongsTo(neighbour, path))) return',
    wrong: '',
  },
  'a restore opens topics before it writes their ACLs': {
    needs: { hasBackups: true },
    file: 'backup/src/restore/restore-backup.ts',
    right: 'await entities.restoreAcls(ofTopics)',
    wrong: '',
    also: [
      {
        file: 'backup/src/restore/restore-backup.ts',
        right: 'await restoreApplications(',
        wrong: 'await entities.restoreAcls(ofTopics)\n  await restoreApplications(',
      },
    ],
  },
  'a backup trusts the offsets of batches': {
    needs: { hasBackups: true, hasFlippedBit: true },
    file: 'backup/src/take/log-reader.ts',
    right: 'if (isContiguous) return chunk',
    wrong: 'return chunk',
  },
  'pruning ignores the leases of readers': {
    needs: { hasBackups: true },
    file: 'backup/src/repository/prune.ts',
    right: 'if (lease === undefined) return false',
    wrong: 'return false',
  },
}

/** Makes the simulation skip the seeds that would hardly find this bug. */
export function focusOn(bug: string): void {
  requireFeatures(plantedBugs[bug]!.needs)
}
