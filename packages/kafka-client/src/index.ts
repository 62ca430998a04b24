export { errorCode as errorCodes, type OAuthAccount, oauthTokens, type Sasl } from '@vivarium/kafka-protocol'
export type { Acl, AclFilter } from './admin/acls.ts'
export { Admin, type ClusterInfo } from './admin/admin.ts'
export type { ConfigEntry, ConfigResource, ConfigSource, ConfigValue } from './admin/configs.ts'
export type { Feature } from './admin/features.ts'
export type { GroupFilter, GroupInfo, GroupMemberInfo, GroupType, ListedGroup } from './admin/groups.ts'
export type { LogDirectory, StoredReplica } from './admin/log-directories.ts'
export type { Quota, QuotaEntity } from './admin/quotas.ts'
export type { Election, OngoingReassignment, PartitionReassignment } from './admin/reassignments.ts'
export type { ShareGroupInfo, ShareGroupProgress } from './admin/share-groups.ts'
export type { DelegationToken } from './admin/tokens.ts'
export type { CreateOptions, NewTopic, Replicas } from './admin/topics.ts'
export type { ListedTransaction, ProducerInfo, TransactionInfo } from './admin/transactions.ts'
export type { ScramUser } from './admin/users.ts'
export type { SaslMechanism } from './cluster/authentication.ts'
export { type BrokerInfo, Cluster } from './cluster/cluster.ts'
export type { ClusterOptions, SentRequest } from './cluster/cluster-options.ts'
export { consumerProtocol } from './cluster/consumer-protocol.ts'
export type { GssapiSasl } from './cluster/gssapi.ts'
export type { PartitionInfo, TopicInfo } from './cluster/known-topics.ts'
export type { Logger } from './common/client-log.ts'
export type { Codec } from './common/codecs.ts'
export type {
  BatchOutcome,
  ClientWarning,
  CommitOutcome,
  ConnectionChange,
  DeadLetter,
  JobAttempt,
  LagReport,
  PartitionLag,
  ProcessTrace,
  Rebalance,
  RecordsConsumed,
  RequestTrace,
  SendTrace,
} from './common/diagnostics.ts'
export {
  BufferFullError,
  ConnectionError,
  DamagedRecordsError,
  KafkaError,
  NonRetriableError,
  PartitionsError,
  type Refusal,
  RequestTimeoutError,
  ServerError,
} from './common/errors.ts'
export type { Health } from './common/health.ts'
export type {
  Header,
  Membership,
  OutgoingRecord,
  PartitionOffset,
  ReceivedRecord,
  TimestampType,
  TopicPartition,
} from './common/records.ts'
export type { GroupConsumerOptions } from './consumer/consumer-options.ts'
export { GroupConsumer } from './consumer/group-consumer.ts'
export type { ConsumerEvent } from './consumer/group-events.ts'
export type { CustomAssignor } from './consumer/membership/assignors.ts'
export type { Attempt, BatchAttempt, ProcessingOptions } from './consumer/processing/options.ts'
export { type ReadFrom, type ReadOptions, readTopics } from './consumer/read-topics.ts'
export { type Topic, topic } from './formats/topic.ts'
export type { PartitionResult, RecordMetadata } from './producer/delivery.ts'
export { type Partitioner, partitionOf } from './producer/partitioner.ts'
export { Producer } from './producer/producer.ts'
export type { ProducerOptions } from './producer/producer-options.ts'
export {
  type Transaction,
  TransactionalProducer,
  type TransactionOptions,
} from './producer/transactional-producer.ts'
export type { Job } from './share/job.ts'
export { type JobOptions, JobQueue } from './share/job-queue.ts'
export type { JobQueueOptions } from './share/job-source.ts'
