// The backup engine, for the command line and for simulations. These names may change in any release.

export { BackupError } from './backup-error.ts'
export { type Connections, repositoryAccess } from './connections.ts'
export { describeShortfall } from './mirror/durability.ts'
export {
  type MirrorStatus,
  mirrorStatus,
  readForTopics,
  recopyTopics,
  resetMirror,
  waitForCopy,
} from './mirror/operations.ts'
export { previewMirror } from './mirror/preview.ts'
export {
  checkPromotion,
  type Promotion,
  previewPromotion,
  promote,
  promoteWithoutSource,
} from './mirror/promotion.ts'
export { runMirror } from './mirror/run-mirror.ts'
export { defaultMirrorSettings, type MirrorSettings, purgedTopics, type Sites } from './mirror/settings.ts'
export { overrideProblem } from './mirror/source-configs.ts'
export { inParallel } from './parallel.ts'
export type { Reporter } from './reporter.ts'
export {
  type Backup,
  holdsPositions,
  partitionsOf,
  type SavedZnode,
  sizeOf,
  timeOfBackup,
} from './repository/format.ts'
export { markerName } from './repository/object-names.ts'
export { expiredBackups, expiringNext, type PruningRule } from './repository/prune.ts'
export { Repository } from './repository/repository.ts'
export { restoreBackup } from './restore/restore-backup.ts'
export {
  planRestore,
  type RestoreOptions,
  type RestorePlan,
  withRestorePlan,
} from './restore/restore-plan.ts'
export { lookalikesAmong } from './rewind/ownership.ts'
export { rewindApplication } from './rewind/rewind.ts'
export { type RewindPlan, withRewindPlan } from './rewind/rewind-plan.ts'
export { pruneBackups } from './take/expire-backups.ts'
export { type BackupOptions, takeBackup } from './take/take-backup.ts'
export { compareWithCluster, type TopicComparison } from './verify/compare.ts'
export { compareMetadata, type ItemComparison } from './verify/compare-metadata.ts'
export { verifyBackup } from './verify/verify-backup.ts'
export { isSaved, kindOf } from './znodes/kafka-znodes.ts'
export { isWithin } from './znodes/paths.ts'
export { createZnodes, dataOf } from './znodes/znode-creation.ts'
export { isEphemeral, type LiveZnode, SnapshotClient, savedOf } from './znodes/znode-snapshot.ts'
