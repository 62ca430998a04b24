export {
  consumerGroupAssignmentKey,
  consumerGroupAssignmentValue,
  consumerGroupKey,
  consumerGroupMemberKey,
  consumerGroupMemberValue,
  consumerGroupRegexKey,
  consumerGroupRegexValue,
  consumerGroupTargetEpochKey,
  consumerGroupTargetEpochValue,
  consumerGroupTargetKey,
  consumerGroupTargetValue,
  consumerGroupTopicsKey,
  consumerGroupTopicsValue,
  consumerGroupValue,
} from './consumer-group.ts'
export {
  type ConsumerProtocolAssignment,
  consumerProtocolAssignment,
} from './consumer-protocol-assignment.ts'
export {
  type ConsumerProtocolSubscription,
  consumerProtocolSubscription,
} from './consumer-protocol-subscription.ts'
export { type EndTxnMarker, endTxnMarker } from './end-txn-marker.ts'
export { type GroupMetadataKey, groupMetadataKey } from './group-metadata-key.ts'
export { type GroupMetadataValue, groupMetadataValue } from './group-metadata-value.ts'
export { type OffsetCommitKey, offsetCommitKey } from './offset-commit-key.ts'
export { type OffsetCommitValue, offsetCommitValue } from './offset-commit-value.ts'
export {
  extendedRemoteLogSegmentUpdate,
  type RemoteLogSegmentMetadata,
  type RemoteLogSegmentUpdate,
  remoteLogSegmentMetadata,
  remoteLogSegmentUpdate,
} from './remote-log-metadata.ts'
export {
  shareGroupAssignmentKey,
  shareGroupAssignmentValue,
  shareGroupKey,
  shareGroupMemberKey,
  shareGroupMemberValue,
  shareGroupTargetEpochKey,
  shareGroupTargetEpochValue,
  shareGroupTargetKey,
  shareGroupTargetValue,
  shareGroupTopicsKey,
  shareGroupTopicsValue,
  shareGroupValue,
} from './share-group.ts'
export {
  shareSnapshotKey,
  shareSnapshotValue,
  shareUpdateKey,
  shareUpdateValue,
} from './share-state.ts'
export { type TransactionLogKey, transactionLogKey } from './transaction-log-key.ts'
export { type TransactionLogValue, transactionLogValue } from './transaction-log-value.ts'
