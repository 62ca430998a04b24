// Earlier names. They keep working; new code uses what each comment names.
export {
  /** @deprecated Use `Admin.createAcls`. */ createAcls,
  /** @deprecated Use `Admin.deleteAcls`. */ deleteAcls,
  /** @deprecated Use `Admin.describeAcls`. */ listAcls,
} from './admin/acls.ts'
export {
  /** @deprecated Use `Admin.alterConfigs`. */ alterConfigs as changeConfigs,
  /** @deprecated Use `ConfigResource`. */ type ConfigResource as ConfigOwner,
  /** @deprecated Use `Admin.describeConfigs`. */ describeConfigs,
  /** @deprecated Use `Admin.describeTopicConfigs`. */ describeTopicConfigs,
  /** @deprecated Use `Admin.listConfigResources`. */ listConfiguredGroups,
} from './admin/configs.ts'
export {
  /** @deprecated Use `Admin.describeFeatures`. */ describeFeatures,
  /** @deprecated Use `Admin.updateFeatures`. */ updateFeature as changeFeature,
} from './admin/features.ts'
export {
  /** @deprecated Use `Admin.listConsumerGroupOffsets`. */ groupProgress,
} from './admin/group-progress.ts'
export {
  /** @deprecated Use `Admin.deleteConsumerGroups`. */ deleteGroup,
  /** @deprecated Use `Admin.deleteConsumerGroupOffsets`. */ deleteOffsets,
  /** @deprecated Use `Admin.describeConsumerGroups`. */ describeGroup,
  /** @deprecated Use `Admin.listGroups`. */ findGroups,
  /** @deprecated Use `Admin.listGroups`. */ listGroups,
  /** @deprecated Use `Admin.removeMembersFromConsumerGroup`. */ removeMembers,
} from './admin/groups.ts'
export {
  /** @deprecated Use `Admin.describeLogDirs`. */ logDirectories,
  /** @deprecated Use `Admin.alterReplicaLogDirs`. */ moveToDirectory,
} from './admin/log-directories.ts'
export {
  /** @deprecated Use `Admin.alterClientQuotas`. */ alterQuotas as changeQuotas,
  /** @deprecated Use `Admin.describeClientQuotas`. */ listQuotas,
} from './admin/quotas.ts'
export {
  /** @deprecated Use `Admin.electLeaders`. */ electLeaders,
  /** @deprecated Use `Admin.electLeaders`. */ electPreferredLeaders,
  /** @deprecated Use `Admin.listPartitionReassignments`. */ listReassignments as runningMoves,
  /** @deprecated Use `OngoingReassignment`. */ type OngoingReassignment as RunningMove,
  /** @deprecated Use `PartitionReassignment`. */ type PartitionReassignment as ReplicaMove,
  /** @deprecated Use `Admin.alterPartitionReassignments`. */ reassignPartitions as moveReplicas,
} from './admin/reassignments.ts'
export {
  /** @deprecated Use `Admin.deleteRecords`. */ deleteRecordsBefore,
} from './admin/records.ts'
export {
  /** @deprecated Use `Admin.deleteShareGroupOffsets`. */ deleteShareGroupOffsets,
  /** @deprecated Use `Admin.describeShareGroups`. */ describeShareGroup,
  /** @deprecated Use `Admin.listGroups`. */ listShareGroups,
  /** @deprecated Use `Admin.alterShareGroupOffsets`. */ resetShareGroup,
  /** @deprecated Use `Admin.listShareGroupOffsets`. */ shareGroupProgress,
} from './admin/share-groups.ts'
export {
  /** @deprecated Use `Admin.createDelegationToken`. */ createDelegationToken,
  /** @deprecated Use `Admin.expireDelegationToken`. */ expireDelegationToken,
  /** @deprecated Use `Admin.describeDelegationToken`. */ listDelegationTokens,
  /** @deprecated Use `Admin.renewDelegationToken`. */ renewDelegationToken,
} from './admin/tokens.ts'
export {
  /** @deprecated Use `Admin.createPartitions`. */ addPartitions,
  /** @deprecated Use `Admin.createTopics`. */ createTopics,
  /** @deprecated Use `Admin.deleteTopics`. */ deleteTopics,
} from './admin/topics.ts'
export {
  /** @deprecated Use `Admin.abortTransaction`. */ abortTransaction,
  /** @deprecated Use `Admin.describeProducers`. */ describeProducers,
  /** @deprecated Use `Admin.describeTransactions`. */ describeTransaction,
  /** @deprecated Use `Admin.listTransactions`. */ listTransactions,
} from './admin/transactions.ts'
export {
  /** @deprecated Use `Admin.alterUserScramCredentials`. */ deletePassword,
  /** @deprecated Use `Admin.describeUserScramCredentials`. */ listUsers,
  /** @deprecated Use `Admin.alterUserScramCredentials`. */ setPassword,
} from './admin/users.ts'
export {
  /** @deprecated Use `GroupMemberInfo.partitions`. */ type Assignment,
  /** @deprecated Use `GroupMemberInfo.partitions`. */ decodeAssignment,
  /** @deprecated Use `Admin.describeConsumerGroups`. */ decodeSubscription,
  /** @deprecated Use `Admin.describeConsumerGroups`. */ type Subscription,
} from './cluster/consumer-protocol.ts'
export {
  /** @deprecated Use `Admin.alterConsumerGroupOffsets`. */ commitOffsets,
  /** @deprecated Use `Admin.listConsumerGroupOffsets`. */ committedOffsets,
} from './cluster/group-offsets.ts'
export {
  /** @deprecated Use `Admin.listOffsets`. */ listOffsets,
  /** @deprecated Use `Admin.listOffsets`. */ offsetsOf,
  /** @deprecated Use `Admin.listOffsets`. */ type RemoteOffsets as RemotePlace,
  /** @deprecated Use `Admin.listOffsets`. */ remoteOffsets as remotePlacesOf,
} from './cluster/log-offsets.ts'
export {
  /** @deprecated Use `GroupConsumer`. */ TopicWatch,
} from './cluster/topic-watch.ts'
export {
  /** @deprecated Use `readTopics`. */ RecordCursor,
} from './common/record-cursor.ts'
export type {
  /** @deprecated Use `PartitionOffset`. */ PartitionOffset as PlacedPartition,
} from './common/records.ts'
export type {
  /** @deprecated Use `ReadOptions`. */ ReaderOptions,
} from './consumer/fetch-options.ts'
export type {
  /** @deprecated Use `GroupConsumerOptions`. */ GroupMemberOptions,
} from './consumer/membership/classic-member.ts'
export {
  /** @deprecated Use `GroupConsumer`. */ GroupMember,
  /** @deprecated Use `GroupConsumer`. */ type GroupRole,
} from './consumer/membership/group-member.ts'
export {
  /** @deprecated Use `readTopics`. */ type Fetched,
  /** @deprecated Use `readTopics`. */ PartitionReader,
} from './consumer/partition-reader.ts'
export type {
  /** @deprecated Use `readTopics`. */ KnownEnd,
} from './consumer/reading.ts'
