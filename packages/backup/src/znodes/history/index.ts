// The history of znodes, for the command line and the dashboard. These names may change in any release.
export { BackupError } from '../../backup-error.ts'
export type { SavedZnode } from '../../repository/format.ts'
export { SnapshotClient } from '../znode-snapshot.ts'
export { type Change, type Difference, differences, type History, iso, type Query } from './history.ts'
export { applyZnodeRestore, planZnodeRestore } from './restore.ts'
export { historyInServers } from './server-choice.ts'
