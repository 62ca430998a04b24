export { errorCode as errorCodes, type OAuthAccount, oauthTokens, type Sasl } from '@vivarium/kafka-protocol'
export { type Acl, type AclFilter, createAcls, deleteAcls, listAcls } from './admin/acls.ts'
export {
  type ConfigEntry,
  type ConfigOwner,
  type ConfigSource,
  type ConfigValue,
  changeConfigs,
  describeConfigs,
  describeTopicConfigs,
  listConfiguredGroups,
} from './admin/configs.ts'
export { changeFeature, describeFeatures, type Feature } from './admin/features.ts'
export { groupProgress } from './admin/group-progress.ts'
export {
  deleteGroup,
  deleteOffsets,
  describeGroup,
  findGroups,
  type GroupFilter,
  type GroupInfo,
  type GroupMemberInfo,
  type GroupType,
  type ListedGroup,
  listGroups,
  removeMembers,
} from './admin/groups.ts'
export {
  type LogDirectory,
  logDirectories,
  moveToDirectory,
  type StoredReplica,
} from './admin/log-directories.ts'
export { changeQuotas, listQuotas, type Quota, type QuotaEntity } from './admin/quotas.ts'
export { deleteRecordsBefore } from './admin/records.ts'
export {
  type Election,
  electLeaders,
  electPreferredLeaders,
  moveReplicas,
  type ReplicaMove,
  type RunningMove,
  runningMoves,
} from './admin/replicas.ts'
export {
  deleteShareGroupOffsets,
  describeShareGroup,
  listShareGroups,
  resetShareGroup,
  type ShareGroupInfo,
  type ShareGroupProgress,
  shareGroupProgress,
} from './admin/share-groups.ts'
export {
  createDelegationToken,
  type DelegationToken,
  expireDelegationToken,
  listDelegationTokens,
  renewDelegationToken,
} from './admin/tokens.ts'
export {
  addPartitions,
  type CreateOptions,
  createTopics,
  deleteTopics,
  type NewTopic,
  type Replicas,
} from './admin/topics.ts'
export {
  abortTransaction,
  describeProducers,
  describeTransaction,
  type ListedTransaction,
  listTransactions,
  type ProducerInfo,
  type TransactionInfo,
} from './admin/transactions.ts'
export { deletePassword, listUsers, type ScramUser, setPassword } from './admin/users.ts'
export { type BrokerInfo, Cluster, type ClusterOptions } from './cluster.ts'
export type {
  BatchOutcome,
  ClientWarning,
  ConnectionChange,
  JobAttempt,
  RequestTrace,
  SendTrace,
} from './diagnostics.ts'
export {
  ConnectionError,
  DamagedRecordsError,
  KafkaError,
  PartitionsError,
  type Refusal,
  ServerError,
} from './errors.ts'
export type { GroupMemberOptions } from './group/classic-member.ts'
export type { Attempt, ProcessingOptions } from './group/record-loop.ts'
export {
  type Assignment,
  decodeAssignment,
  decodeSubscription,
  type Subscription,
} from './group/subscription.ts'
export { TopicWatch } from './group/topic-watch.ts'
export { GroupConsumer, type GroupConsumerOptions } from './group-consumer.ts'
export { GroupMember, type GroupRole } from './group-member.ts'
export { type JobOptions, JobQueue } from './job-queue.ts'
export type { PartitionInfo, TopicInfo } from './known-topics.ts'
export { listOffsets, offsetsOf, type RemotePlace, remotePlacesOf } from './log-offsets.ts'
export { commitOffsets, committedOffsets } from './offsets.ts'
export { partitionOf } from './partitioner.ts'
export { type OutgoingRecord, Producer, type ProducerOptions } from './producer.ts'
export type { Job } from './queue/job.ts'
export type { JobQueueOptions } from './queue/job-source.ts'
export { type ReadFrom, type ReadOptions, type ReceivedRecord, readTopics } from './read-topics.ts'
export {
  type Fetched,
  type KnownEnd,
  PartitionReader,
  type PlacedPartition,
  type ReaderOptions,
  type TopicPartition,
} from './reader.ts'
export { type Header, RecordCursor, type TimestampType } from './record-cursor.ts'
export { type Membership, TransactionalProducer, type TransactionOptions } from './transactions.ts'
