// For `vivarium doctor`, `backup`, `restore` and the container image. These names may change in any release.

export { type CoordinatorState, replayAll } from './coordination/coordinator-runtime.ts'
export { partitionKey, splitPartition } from './coordination/topic-partitions.ts'
export { backupAttempted, backupLockPath, lastBackupPath } from './extensions/backup/last-backup.ts'
export {
  type MirrorProgress,
  type MirrorRecord,
  noMirror,
  readMirrorRecord,
} from './extensions/mirror/mirror-record.ts'
export { appliesTo, CommittedOffsets } from './groups/committed-offsets.ts'
export { replayOffset } from './groups/offset-record.ts'
export { ProgressOfPartition, shareKey } from './groups/share/state/progress-of-partition.ts'
export type { StateBatch } from './groups/share/state/share-progress.ts'
export { retainsFromArrival } from './metadata/cluster-features.ts'
export { ProtocolVersion } from './metadata/protocol-version.ts'
export { topicConfigProblem } from './metadata/topic-configs.ts'
export { defaultEntity, readClusterId, sanitized, ZnodeError } from './metadata/zookeeper-layout.ts'
export { operationsOf, type ResourcePattern, resourceTypes } from './security/acls/acl.ts'
export { changeRoots, readAcls, writeAclChange, writeAcls } from './security/acls/acl-znodes.ts'
export { keytabsOf } from './security/gssapi.ts'
export { trustWarningsOf } from './security/listener-identity.ts'
export { examineOAuthListeners } from './security/oauth-listener.ts'
export { writeScramCredential } from './security/scram-users.ts'
export { mirrorMarkKey, readOnlyMessage } from './settings/mirror-mark.ts'
export { brokerConfigToStore } from './settings/offline-config.ts'
export { isKnownKey } from './settings.ts'
