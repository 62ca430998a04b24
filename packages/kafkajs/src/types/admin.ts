import type { Logger, RetryOptions } from './client.ts'
import type {
  AclOperationTypes,
  AclPermissionTypes,
  AclResourceTypes,
  ConfigResourceTypes,
  ConfigSource,
  ResourcePatternTypes,
} from './constants.ts'
import type { KafkaJSProtocolError } from './errors.ts'
import type { AdminEvents, Instrumented } from './events.ts'
import type { Untyped } from './helpers.ts'
import type { GroupDescription, PartitionMetadata, PartitionOffset, TopicPartitions } from './records.ts'

export interface AdminConfig {
  retry?: RetryOptions
}

/** Has no effect: `requestTimeout` applies. */
type Timeout = { timeout?: number }
type Outcome = { errorCode: number; errorMessage?: string }

export interface Admin extends Instrumented<AdminEvents> {
  connect(): Promise<void>
  disconnect(): Promise<void>
  logger(): Logger
  describeCluster(): Promise<{
    clusterId: string
    controller: number | null
    brokers: { nodeId: number; host: string; port: number }[]
  }>

  listTopics(): Promise<string[]>
  /** Resolves to false if one of the topics exists. The others are still created. */
  createTopics(
    options: { topics: ITopicConfig[]; validateOnly?: boolean; waitForLeaders?: boolean } & Timeout,
  ): Promise<boolean>
  deleteTopics(options: { topics: string[] } & Timeout): Promise<void>
  /** Resolves to undefined, although kafkajs declares a boolean. */
  createPartitions(
    options: { topicPartitions: ITopicPartitionConfig[]; validateOnly?: boolean } & Timeout,
  ): Promise<boolean>
  fetchTopicMetadata(options?: { topics: string[] }): Promise<{ topics: ITopicMetadata[] }>
  fetchTopicOffsets(topic: string): Promise<(SeekEntry & { high: string; low: string })[]>
  fetchTopicOffsetsByTimestamp(topic: string, timestamp?: number): Promise<SeekEntry[]>
  deleteTopicRecords(options: { topic: string; partitions: SeekEntry[] }): Promise<void>

  listGroups(): Promise<{ groups: GroupOverview[] }>
  describeGroups(groupIds: string[]): Promise<GroupDescriptions>
  deleteGroups(groupIds: string[]): Promise<DeleteGroupsResult[]>
  fetchOffsets(options: {
    groupId: string
    topics?: string[]
    resolveOffsets?: boolean
  }): Promise<{ topic: string; partitions: FetchOffsetsPartition[] }[]>
  setOffsets(options: { groupId: string; topic: string; partitions: SeekEntry[] }): Promise<void>
  resetOffsets(options: { groupId: string; topic: string; earliest?: boolean }): Promise<void>

  describeConfigs(options: {
    resources: ResourceConfigQuery[]
    includeSynonyms?: boolean
  }): Promise<DescribeConfigResponse>
  /** Replaces the whole configuration of each resource: entries that are left out return to their defaults. */
  alterConfigs(options: { resources: IResourceConfig[]; validateOnly?: boolean }): Promise<Untyped>

  createAcls(options: { acl: AclEntry[] }): Promise<boolean>
  describeAcls(filter: AclFilter): Promise<DescribeAclResponse>
  deleteAcls(options: { filters: AclFilter[] }): Promise<DeleteAclResponse>

  alterPartitionReassignments(options: { topics: PartitionReassignment[] } & Timeout): Promise<void>
  listPartitionReassignments(
    options: { topics?: TopicPartitions[] } & Timeout,
  ): Promise<ListPartitionReassignmentsResponse>
}

export interface ITopicConfig {
  topic: string
  numPartitions?: number
  replicationFactor?: number
  replicaAssignment?: ReplicaAssignment[]
  configEntries?: IResourceConfigEntry[]
}

export type ITopicPartitionConfig = { topic: string; count: number; assignments?: number[][] }
export type ITopicMetadata = { name: string; partitions: PartitionMetadata[] }
export type SeekEntry = PartitionOffset
export type FetchOffsetsPartition = PartitionOffset & { metadata: string | null }

export type GroupOverview = { groupId: string; protocolType: string }
export type GroupDescriptions = { groups: GroupDescription[] }
export type DeleteGroupsResult = { groupId: string; errorCode?: number; error?: KafkaJSProtocolError }

export type ResourceConfigQuery = { type: ConfigResourceTypes; name: string; configNames?: string[] }
export type IResourceConfig = {
  type: ConfigResourceTypes
  name: string
  configEntries: IResourceConfigEntry[]
}
export type IResourceConfigEntry = { name: string; value: string }
export type ConfigSynonyms = { configName: string; configValue: string; configSource: ConfigSource }
export type ConfigEntries = ConfigSynonyms &
  Record<'isDefault' | 'isSensitive' | 'readOnly', boolean> & { configSynonyms: ConfigSynonyms[] }

export interface DescribeConfigResponse {
  throttleTime: number
  resources: (Required<Outcome> & {
    resourceType: ConfigResourceTypes
    resourceName: string
    configEntries: ConfigEntries[]
  })[]
}

export type Acl = {
  principal: string
  host: string
  operation: AclOperationTypes
  permissionType: AclPermissionTypes
}
export type AclResource = {
  resourceType: AclResourceTypes
  resourceName: string
  resourcePatternType: ResourcePatternTypes
}
export type AclEntry = Acl & AclResource
export type AclFilter = Partial<AclEntry> & Omit<AclEntry, 'resourceName' | 'principal' | 'host'>
export type MatchingAcl = AclEntry & Outcome
export type DescribeAclResource = AclResource & { acls: Acl[] }
export type DescribeAclResponse = Outcome & { throttleTime: number; resources: DescribeAclResource[] }
export type DeleteAclFilterResponses = Outcome & { matchingAcls: MatchingAcl[] }
export type DeleteAclResponse = { throttleTime: number; filterResponses: DeleteAclFilterResponses[] }

export type ReplicaAssignment = { partition: number; replicas: number[] }
export type PartitionReassignment = { topic: string; partitionAssignment: ReplicaAssignment[] }
export type ListPartitionReassignmentsResponse = { topics: OngoingTopicReassignment[] }
export type OngoingTopicReassignment = { topic: string; partitions: OngoingPartitionReassignment[] }

export interface OngoingPartitionReassignment {
  partitionIndex: number
  replicas: number[]
  addingReplicas?: number[]
  removingReplicas?: number[]
}
