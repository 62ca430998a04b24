// The backup engine, for the command line and for simulations. These names may change in any release.

export { BackupError } from './backup-error.ts'
export { inParallel, isWithin, type Reporter } from './common.ts'
export type { Connections } from './connections.ts'
export { type Backup, holdsPositions, partitionsOf, type SavedZnode, sizeOf } from './repository/format.ts'
export { Repository } from './repository/repository.ts'
export { restoreBackup } from './restore/restore-backup.ts'
export { planRestore, type RestoreOptions } from './restore/restore-plan.ts'
export { type BackupOptions, takeBackup } from './take/take-backup.ts'
export { isSaved, kindOf } from './znodes/kafka-znodes.ts'
export { createZnodes, dataOf } from './znodes/znode-creation.ts'
export { isEphemeral, type LiveZnode, SnapshotClient, savedOf } from './znodes/znode-snapshot.ts'
