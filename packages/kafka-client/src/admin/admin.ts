import type { ScramMechanism } from '@vivarium/kafka-protocol'
import type { BrokerInfo, Cluster } from '../cluster/cluster.ts'
import { commitOffsets, committedOffsets } from '../cluster/group-offsets.ts'
import type { TopicInfo } from '../cluster/known-topics.ts'
import { listOffsets, type OffsetSpec } from '../cluster/log-offsets.ts'
import { needShareGroups } from '../cluster/share-support.ts'
import { checkNames, checkWholeNumbers } from '../common/checks.ts'
import type { PartitionOffset, TopicPartition } from '../common/records.ts'
import * as acls from './acls.ts'
import * as configs from './configs.ts'
import * as features from './features.ts'
import * as groups from './groups.ts'
import * as logDirs from './log-directories.ts'
import * as quotas from './quotas.ts'
import * as reassignments from './reassignments.ts'
import { deleteRecordsBefore } from './records.ts'
import * as shareGroups from './share-groups.ts'
import * as tokens from './tokens.ts'
import * as topics from './topics.ts'
import * as transactions from './transactions.ts'
import * as users from './users.ts'

export interface ClusterInfo {
  clusterId: string | null
  /** −1 while the cluster has no controller. */
  controllerId: number
  /** The live brokers, sorted by id. */
  brokers: (BrokerInfo & { id: number })[]
}

/** One result for each id, so that `const [group] = …` is known to exist. */
type OneEach<Ids extends readonly string[], Result> = { -readonly [I in keyof Ids]: Result }

async function describeEach<Ids extends readonly string[], Result>(
  ids: Ids,
  describe: (id: string) => Promise<Result>,
): Promise<OneEach<Ids, Result>> {
  checkNames(ids, 'ids')
  return Promise.all(ids.map(describe)) as Promise<OneEach<Ids, Result>>
}

/**
 * Administers a cluster. The methods have the same names as in Java's `Admin`, and retry temporary errors. An
 * `Admin` uses the connections of its `Cluster`, so it does not need to be closed.
 *
 * @throws {ServerError} From any method, if a broker rejects the request.
 * @throws {PartitionsError} If the request fails for only some partitions. The other partitions succeed.
 * @throws {ConnectionError} If the brokers stay unreachable.
 * @example const topicNames = await new Admin(cluster).listTopics()
 */
export class Admin {
  readonly #cluster: Cluster

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  // Cluster

  async describeCluster(): Promise<ClusterInfo> {
    await this.#cluster.refresh([])
    const { clusterId, controllerId, brokers } = this.#cluster
    const list = [...brokers].map(([id, broker]) => ({ id, ...broker }))
    return { clusterId, controllerId, brokers: list.sort((a, b) => a.id - b.id) }
  }

  describeFeatures(): Promise<features.Feature[]> {
    return features.describeFeatures(this.#cluster)
  }

  /**
   * Sets the levels of features. Level 0 disables a feature, and lowering a level requires `isDowngrade`.
   * ZooKeeper-based brokers reject this request.
   *
   * @example await admin.updateFeatures({ 'share.version': 1 })
   */
  async updateFeatures(
    levels: Readonly<Record<string, number>>,
    options: { isDowngrade?: boolean } = {},
  ): Promise<void> {
    for (const [name, level] of Object.entries(levels))
      await features.updateFeature(this.#cluster, name, level, options)
  }

  // Topics and records

  /**
   * Returns the sorted names of all topics. With `listInternal`, the result includes Kafka's internal topics,
   * such as `__consumer_offsets`.
   */
  async listTopics({ listInternal = false } = {}): Promise<string[]> {
    const found = await this.#cluster.refresh(null)
    return found.flatMap(({ name, isInternal }) => (isInternal && !listInternal ? [] : [name])).sort()
  }

  /**
   * Returns the leaders, replicas and ISR of the named topics, or of all topics by default.
   *
   * @throws {ServerError} UNKNOWN_TOPIC_OR_PARTITION if a topic does not exist.
   */
  describeTopics(names: readonly string[] | null = null): Promise<TopicInfo[]> {
    return topics.describeTopics(this.#cluster, names)
  }

  /**
   * Creates topics and waits until their partitions have leaders. Existing topics are left unchanged.
   *
   * @throws {ServerError} TOPIC_ALREADY_EXISTS if a topic exists and `mustBeNew` is set, or
   *   INVALID_REPLICATION_FACTOR if the cluster has too few brokers.
   * @example await admin.createTopics([{ name: 'orders', partitions: 6, replicationFactor: 3 }])
   */
  createTopics(newTopics: readonly topics.NewTopicInput[], options?: topics.CreateOptions): Promise<void> {
    return topics.createTopics(this.#cluster, newTopics, options)
  }

  /**
   * Deletes topics, and waits until no broker lists them. Topics that do not exist are ignored.
   *
   * @example await admin.deleteTopics(['orders'])
   */
  deleteTopics(names: readonly string[]): Promise<void> {
    return topics.deleteTopics(this.#cluster, names)
  }

  /**
   * Raises a topic's number of partitions to `totalCount`. Existing keys may then map to different
   * partitions. `replicas` lists the brokers for each new partition.
   *
   * @throws {ServerError} INVALID_PARTITIONS if the topic already has at least `totalCount` partitions.
   * @example await admin.createPartitions('orders', 12)
   */
  createPartitions(
    topic: string,
    totalCount: number,
    options?: { replicas?: topics.Replicas | null; validateOnly?: boolean },
  ): Promise<void> {
    return topics.addPartitions(this.#cluster, topic, totalCount, options)
  }

  /**
   * Looks up an offset in each partition, such as 'earliest', 'latest', or the first offset at or after a
   * timestamp. Partitions without a matching offset are omitted.
   *
   * @example await admin.listOffsets([{ topic: 'orders', partition: 0 }], Date.now() - 3_600_000)
   */
  listOffsets(
    partitions: readonly TopicPartition[],
    at: OffsetSpec,
    options?: { isReadCommitted?: boolean },
  ): Promise<PartitionOffset[]> {
    return listOffsets(this.#cluster, partitions, at, options)
  }

  /**
   * Deletes the records before the given offset in each partition. An offset of −1 deletes all records.
   * Returns the new log start offsets.
   *
   * @example await admin.deleteRecords([{ topic: 'orders', partition: 0, offset: 1_000 }])
   */
  deleteRecords(before: readonly PartitionOffset[]): Promise<PartitionOffset[]> {
    return deleteRecordsBefore(this.#cluster, before)
  }

  // Configuration

  /**
   * Returns the configuration of a topic, broker, broker logger or group, optionally filtered by key.
   *
   * @example
   * const [retention] = await admin.describeConfigs({ type: 'topic', name: 'orders' }, ['retention.ms'])
   */
  describeConfigs(
    resource: configs.ConfigResource,
    names: readonly string[] | null = null,
  ): Promise<configs.ConfigEntry[]> {
    return configs.describeConfigs(this.#cluster, resource, names)
  }

  /**
   * Returns the configurations of many topics with few requests. Topics that do not exist are omitted.
   *
   * @example const byTopic = await admin.describeTopicConfigs(['orders', 'returns'], ['cleanup.policy'])
   */
  describeTopicConfigs(
    topicNames: readonly string[],
    names: readonly string[] | null = null,
  ): Promise<Map<string, configs.ConfigEntry[]>> {
    return configs.describeTopicConfigs(this.#cluster, topicNames, names)
  }

  /**
   * Changes only the given entries, like Java's `incrementalAlterConfigs`; null restores the default. Waits
   * until the brokers report the new values, unless `awaitsBrokers` is false.
   *
   * @throws {ServerError} INVALID_CONFIG if the brokers reject a key or a value.
   * @example await admin.alterConfigs({ type: 'topic', name: 'orders' }, { 'retention.ms': '86400000' })
   */
  alterConfigs(
    resource: configs.ConfigResource,
    changes: Readonly<Record<string, string | null>>,
    options?: { awaitsBrokers?: boolean; validateOnly?: boolean },
  ): Promise<void> {
    return configs.alterConfigs(this.#cluster, resource, changes, options)
  }

  /**
   * Returns the names of all resources of one type. Groups are listed only if they have their own
   * configuration. Needs Kafka 4.1 or newer.
   */
  listConfigResources(type: configs.ConfigResource['type']): Promise<string[]> {
    return configs.listConfigResources(this.#cluster, type)
  }

  // Groups

  /**
   * Lists the groups of all types, sorted by id.
   *
   * @example const unused = await admin.listGroups({ states: ['Empty'] })
   */
  async listGroups(filter?: groups.GroupFilter): Promise<groups.ListedGroup[]> {
    if (filter?.types?.length === 1 && filter.types[0] === 'share') await needShareGroups(this.#cluster)
    return groups.findGroups(this.#cluster, filter)
  }

  /**
   * Describes groups of any type, with their members. A group that does not exist has the state `Dead`.
   *
   * @example const [{ state, members }] = await admin.describeConsumerGroups(['billing'])
   */
  describeConsumerGroups<const Ids extends readonly string[]>(
    groupIds: Ids,
  ): Promise<OneEach<Ids, groups.GroupInfo>> {
    return describeEach(groupIds, id => groups.describeGroup(this.#cluster, id))
  }

  /**
   * Deletes groups of any type, together with their committed offsets.
   *
   * @throws {ServerError} NON_EMPTY_GROUP if a group has members, or GROUP_ID_NOT_FOUND if it does not exist.
   */
  async deleteConsumerGroups(groupIds: readonly string[]): Promise<void> {
    checkNames(groupIds, 'group ids')
    for (const id of groupIds) await groups.deleteGroup(this.#cluster, id)
  }

  /**
   * Removes members from a group, for example after a crash, so that their partitions are reassigned
   * immediately. Needs Kafka 2.4 or newer.
   *
   * @example
   * const [{ members }] = await admin.describeConsumerGroups(['billing'])
   * const crashed = members.filter(({ instanceId }) => instanceId === 'billing-2')
   * await admin.removeMembersFromConsumerGroup('billing', crashed)
   */
  removeMembersFromConsumerGroup(
    groupId: string,
    members: readonly Pick<groups.GroupMemberInfo, 'memberId' | 'instanceId'>[],
  ): Promise<void> {
    return groups.removeMembers(this.#cluster, groupId, members)
  }

  /**
   * Returns a group's committed offsets for the given partitions, or for all partitions by default.
   * - `requireStable` waits for open transactions that contain offsets of the group.
   * - `includeResets` also returns the special offset −2, which kafkajs commits to mean "earliest".
   *
   * @example const offsets = await admin.listConsumerGroupOffsets('billing')
   */
  listConsumerGroupOffsets(
    groupId: string,
    partitions: readonly TopicPartition[] | null = null,
    { requireStable = false, includeResets = false } = {},
  ): Promise<PartitionOffset[]> {
    return committedOffsets(this.#cluster, groupId, partitions, {
      awaitsTransactions: requireStable,
      includeResets,
    })
  }

  /**
   * Resets the offsets of a group that has no members.
   *
   * @example await admin.alterConsumerGroupOffsets('billing', [{ topic: 'orders', partition: 0, offset: 0 }])
   */
  async alterConsumerGroupOffsets(groupId: string, offsets: readonly PartitionOffset[]): Promise<void> {
    checkWholeNumbers(offsets, 'partition', 'offset')
    return commitOffsets(this.#cluster, offsets, { groupId })
  }

  /**
   * Deletes a group's committed offsets for the given partitions.
   *
   * @throws {PartitionsError} GROUP_SUBSCRIBED_TO_TOPIC if a member is still subscribed to a topic.
   */
  async deleteConsumerGroupOffsets(groupId: string, partitions: readonly TopicPartition[]): Promise<void> {
    checkWholeNumbers(partitions, 'partition')
    return groups.deleteOffsets(this.#cluster, groupId, partitions)
  }

  // Share groups, which `JobQueue` uses

  describeShareGroups<const Ids extends readonly string[]>(
    groupIds: Ids,
  ): Promise<OneEach<Ids, shareGroups.ShareGroupInfo>> {
    return describeEach(groupIds, id => shareGroups.describeShareGroup(this.#cluster, id))
  }

  /** Returns the start offset and lag of a share group in each partition that it reads or has read. */
  listShareGroupOffsets(groupId: string): Promise<shareGroups.ShareGroupProgress[]> {
    return shareGroups.shareGroupProgress(this.#cluster, groupId)
  }

  /**
   * Resets the start offsets of a share group.
   *
   * @throws {ServerError} NON_EMPTY_GROUP if the group has members.
   * @example await admin.alterShareGroupOffsets('mailers', [{ topic: 'mails', partition: 0, offset: 0 }])
   */
  async alterShareGroupOffsets(groupId: string, offsets: readonly PartitionOffset[]): Promise<void> {
    checkWholeNumbers(offsets, 'partition', 'offset')
    return shareGroups.resetShareGroup(this.#cluster, groupId, offsets)
  }

  /**
   * Deletes a share group's offsets for the given topics.
   *
   * @throws {ServerError} NON_EMPTY_GROUP if the group has members.
   */
  deleteShareGroupOffsets(groupId: string, topicNames: readonly string[]): Promise<void> {
    return shareGroups.deleteShareGroupOffsets(this.#cluster, groupId, topicNames)
  }

  // Replicas

  /**
   * Starts reassignments, without waiting for them to finish. `replicas: null` cancels a reassignment. Use
   * `listPartitionReassignments` to follow the progress.
   *
   * @example
   * await admin.alterPartitionReassignments([{ topic: 'orders', partition: 0, replicas: [2, 3, 4] }])
   */
  async alterPartitionReassignments(changes: readonly reassignments.PartitionReassignment[]): Promise<void> {
    checkWholeNumbers(changes, 'partition')
    return reassignments.reassignPartitions(this.#cluster, changes)
  }

  listPartitionReassignments(): Promise<reassignments.OngoingReassignment[]> {
    return reassignments.listReassignments(this.#cluster)
  }

  /**
   * Elects the preferred leaders of the given partitions, or of all partitions if `partitions` is null. With
   * `isUnclean`, a leaderless partition may get an out-of-sync leader, which can lose records.
   *
   * @example const failed = (await admin.electLeaders(null)).filter(({ error }) => error !== null)
   */
  async electLeaders(
    partitions: readonly TopicPartition[] | null,
    options?: { isUnclean?: boolean },
  ): Promise<reassignments.Election[]> {
    checkWholeNumbers(partitions ?? [], 'partition')
    return reassignments.electLeaders(this.#cluster, partitions, options)
  }

  /**
   * Lists a broker's log directories and the replicas in them, optionally only for the given partitions.
   *
   * @example for (const { path, freeBytes } of await admin.describeLogDirs(1)) console.log(path, freeBytes)
   */
  describeLogDirs(
    brokerId: number,
    partitions: readonly TopicPartition[] | null = null,
    options?: { timeoutMs?: number },
  ): Promise<logDirs.LogDirectory[]> {
    return logDirs.logDirectories(this.#cluster, brokerId, partitions, options)
  }

  /**
   * Starts moving replicas to another log directory of the same broker. Until a move is complete,
   * `describeLogDirs` lists the new copy with `isFuture` set.
   *
   * @example await admin.alterReplicaLogDirs(1, '/data/disk2', [{ topic: 'orders', partition: 0 }])
   */
  alterReplicaLogDirs(brokerId: number, path: string, partitions: readonly TopicPartition[]): Promise<void> {
    return logDirs.moveToDirectory(this.#cluster, brokerId, path, partitions)
  }

  // Security

  /**
   * Creates ACLs.
   *
   * @throws {ServerError} SECURITY_DISABLED if the brokers have no authorizer.
   * @example
   * const resource = { resourceType: 'TOPIC', resourceName: 'orders', patternType: 'LITERAL' } as const
   * await admin.createAcls([
   *   { ...resource, principal: 'User:anna', host: '*', operation: 'READ', permissionType: 'ALLOW' },
   * ])
   */
  createAcls(bindings: readonly acls.Acl[]): Promise<void> {
    return acls.createAcls(this.#cluster, bindings)
  }

  /**
   * Lists the ACLs that match the filter. An omitted field matches any value.
   *
   * @example const acls = await admin.describeAcls({ resourceType: 'TOPIC', resourceName: 'orders' })
   */
  describeAcls(filter?: acls.AclFilter): Promise<acls.Acl[]> {
    return acls.listAcls(this.#cluster, filter)
  }

  /**
   * Deletes and returns all ACLs that match the filter. An omitted field matches any value.
   *
   * @throws {KafkaError} If the filter would match too much by mistake: it is an array, has an unknown field, or
   *   has only undefined values. The filter `{}` deletes all ACLs.
   * @example await admin.deleteAcls({ principal: 'User:anna' })
   */
  deleteAcls(filter: acls.AclFilter): Promise<acls.Acl[]> {
    return acls.deleteAcls(this.#cluster, filter)
  }

  /**
   * Lists the quotas whose entity matches all the given names.
   *
   * @example const quotas = await admin.describeClientQuotas({ user: 'anna' })
   */
  describeClientQuotas(entity?: quotas.QuotaEntity): Promise<quotas.Quota[]> {
    return quotas.listQuotas(this.#cluster, entity)
  }

  /**
   * Sets the quotas of a user, client id or IP address. A null value removes that quota.
   *
   * @example await admin.alterClientQuotas({ user: 'anna' }, { producer_byte_rate: 1_000_000 })
   */
  alterClientQuotas(
    entity: quotas.QuotaEntity,
    limits: Readonly<Record<string, number | null>>,
  ): Promise<void> {
    return quotas.alterQuotas(this.#cluster, entity, limits)
  }

  /** Lists the SCRAM credentials of some users, or of all. Omits users without any. */
  describeUserScramCredentials(names: readonly string[] | null = null): Promise<users.ScramUser[]> {
    return users.listUsers(this.#cluster, names)
  }

  /**
   * Sets a user's SCRAM password, or deletes the credentials if `password` is null. Only a salted hash is
   * sent to the brokers. The default mechanism is SCRAM-SHA-512.
   *
   * @example await admin.alterUserScramCredentials('anna', 'correct horse', { mechanism: 'SCRAM-SHA-256' })
   */
  alterUserScramCredentials(
    user: string,
    password: string | null,
    options: { mechanism?: ScramMechanism; iterations?: number } = {},
  ): Promise<void> {
    return password === null
      ? users.deletePassword(this.#cluster, user, options.mechanism ?? 'SCRAM-SHA-512')
      : users.setPassword(this.#cluster, user, password, options)
  }

  /**
   * Creates a delegation token for this client's user, or for another `owner`. By default, the token has the
   * longest lifetime that the brokers allow.
   *
   * @example
   * const { hmac } = await admin.createDelegationToken({ maxLifetimeMs: 86_400_000 })
   * await admin.renewDelegationToken(hmac, 3_600_000)
   * await admin.expireDelegationToken(hmac)
   */
  createDelegationToken(options?: {
    owner?: string | null
    renewers?: readonly string[]
    maxLifetimeMs?: number
  }): Promise<tokens.DelegationToken> {
    return tokens.createDelegationToken(this.#cluster, options)
  }

  /** Lists the tokens that this client's user may see, or those of some owners. */
  describeDelegationToken(owners: readonly string[] | null = null): Promise<tokens.DelegationToken[]> {
    return tokens.listDelegationTokens(this.#cluster, owners)
  }

  /** Renews a token for `periodMs`, by default for as long as the brokers allow. Returns its expiry time. */
  renewDelegationToken(hmac: Buffer, periodMs?: number): Promise<number> {
    return tokens.renewDelegationToken(this.#cluster, hmac, periodMs)
  }

  /** Lets a token expire in `periodMs`, by default now. Returns its expiry time. */
  expireDelegationToken(hmac: Buffer, periodMs?: number): Promise<number> {
    return tokens.expireDelegationToken(this.#cluster, hmac, periodMs)
  }

  // Transactions

  /**
   * Lists transactional ids, each with its most recent transaction. The filter `olderThanMs` needs Kafka 3.8.
   *
   * @example const slow = await admin.listTransactions({ states: ['Ongoing'], olderThanMs: 60_000 })
   */
  listTransactions(filter?: {
    states?: readonly string[]
    producerIds?: readonly number[]
    olderThanMs?: number
    /** Whether to skip brokers that do not respond. Default: false. */
    mayBePartial?: boolean
  }): Promise<transactions.ListedTransaction[]> {
    return transactions.listTransactions(this.#cluster, filter)
  }

  /**
   * Describes the current or most recent transaction of each transactional id.
   *
   * @throws {ServerError} TRANSACTIONAL_ID_NOT_FOUND if the brokers do not know an id.
   * @example const [{ state, partitions }] = await admin.describeTransactions(['billing-1'])
   */
  describeTransactions<const Ids extends readonly string[]>(
    transactionalIds: Ids,
  ): Promise<OneEach<Ids, transactions.TransactionInfo>> {
    return describeEach(transactionalIds, id => transactions.describeTransaction(this.#cluster, id))
  }

  /** Lists the producers known to the leaders of partitions, or to their replicas on `broker`. */
  describeProducers(
    partitions: readonly TopicPartition[],
    options?: { broker?: number | null },
  ): Promise<transactions.ProducerInfo[]> {
    return transactions.describeProducers(this.#cluster, partitions, options)
  }

  /**
   * Aborts a hanging transaction in one partition, bypassing the transaction coordinator.
   *
   * @example
   * const producers = await admin.describeProducers([{ topic: 'orders', partition: 0 }])
   * const hanging = producers.find(({ producerId }) => producerId === 4711)
   * if (hanging) await admin.abortTransaction({ topic: 'orders', partition: 0 }, hanging)
   */
  abortTransaction(
    partition: TopicPartition,
    producer: Pick<transactions.ProducerInfo, 'producerId' | 'producerEpoch' | 'coordinatorEpoch'>,
  ): Promise<void> {
    return transactions.abortTransaction(this.#cluster, partition, producer)
  }
}
