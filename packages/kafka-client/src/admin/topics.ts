import {
  createPartitions,
  createTopics as createTopicsApi,
  deleteTopics as deleteTopicsApi,
  errorCode,
  metadata,
} from '@vivarium/kafka-protocol'
import { anyBroker } from '../cluster/any-broker.ts'
import type { Cluster } from '../cluster/cluster.ts'
import { checkOptionNames, internalsOf } from '../cluster/internals.ts'
import type { TopicInfo } from '../cluster/known-topics.ts'
import { checkList, checkNames } from '../common/checks.ts'
import { check, KafkaError, ServerError } from '../common/errors.ts'
import type { OptionNames } from '../common/options.ts'
import { checkSettings, describeConfigs } from './configs.ts'
import { untilPropagated } from './propagation.ts'

/** The brokers of each partition, by partition. The first of each leads. */
export type Replicas = readonly (readonly number[])[]

export interface NewTopic {
  name: string
  /** −1: the brokers' default. */
  partitions: number
  /** −1 or absent: the brokers' default. */
  replicationFactor?: number
  /** Brokers to store the topic, instead of `replicationFactor`. By default, the controller chooses them. */
  replicas?: Replicas
  configs?: Readonly<Record<string, string>>
}

/** A topic for `createTopics`. Without `partitions`, the topic gets the brokers' `num.partitions`. */
export type NewTopicInput = Omit<NewTopic, 'partitions'> & { partitions?: number }

const newTopicNames: OptionNames<NewTopic> = {
  name: true,
  partitions: true,
  replicationFactor: true,
  replicas: true,
  configs: true,
}

export interface CreateOptions {
  /**
   * Whether to reject with TOPIC_ALREADY_EXISTS if one of the topics exists. By default, existing topics stay
   * as they are.
   */
  mustBeNew?: boolean
  /** Whether to wait until all partitions have leaders, and the brokers know them. Default: true. */
  awaitsLeaders?: boolean
  /** Whether the brokers only check the request. */
  validateOnly?: boolean
}

/** Describes topics in the given order, or all sorted by name. Rejects if one does not exist. */
export async function describeTopics(
  cluster: Cluster,
  names: readonly string[] | null,
): Promise<TopicInfo[]> {
  if (names === null) return (await cluster.refresh(null)).toSorted((a, b) => (a.name < b.name ? -1 : 1))
  checkNames(names, 'topic names')
  const found = new Map((await cluster.refresh(names)).map(topic => [topic.name, topic]))
  return names.map(name => {
    const topic = found.get(name)
    if (topic === undefined) throw new ServerError(errorCode.UNKNOWN_TOPIC_OR_PARTITION, `topic ${name}`)
    return topic
  })
}

/** Creates topics and waits until their partitions have leaders. Existing topics are not changed. */
export async function createTopics(
  cluster: Cluster,
  topics: readonly NewTopicInput[],
  { mustBeNew = false, awaitsLeaders = true, validateOnly = false }: CreateOptions = {},
): Promise<void> {
  checkList(topics, 'name', "[{ name: 'orders', partitions: 3 }]")
  if (topics.length === 0) return
  for (const topic of topics) {
    checkOptionNames(cluster, 'a new topic', topic, newTopicNames)
    checkSettings(topic.configs ?? {})
  }
  if (validateOnly) return cluster.retry(() => create(cluster, topics, mustBeNew, true))
  // A broker refuses to create a topic that is still being deleted, and reports that the topic exists. So
  // check the metadata afterwards, and create any missing topic again.
  let missing = topics
  let isRetry = false
  await cluster.retry(async () => {
    if (missing.length > 0) await create(cluster, missing, mustBeNew && !isRetry)
    isRetry = true
    if (!awaitsLeaders) return
    const found = await cluster.refresh(topics.map(({ name }) => name))
    const foundNames = new Set(found.map(({ name }) => name))
    missing = topics.filter(({ name }) => !foundNames.has(name))
    if (missing.length > 0 || found.some(({ partitions }) => partitions.some(({ leader }) => leader < 0)))
      throw new ServerError(errorCode.LEADER_NOT_AVAILABLE, 'a new topic')
  })
  const names = topics.map(({ name }) => name)
  if (awaitsLeaders) await untilKnown(cluster, 'the creation', names, partitions => partitions > 0)
}

/**
 * Waits until every broker reports the expected number of partitions for each topic. A missing topic counts
 * as having 0 partitions.
 */
function untilKnown(
  cluster: Cluster,
  change: string,
  names: readonly string[],
  isRight: (partitions: number) => boolean,
): Promise<void> {
  const body = { topics: names.map(name => ({ name })), allowAutoTopicCreation: false }
  const subject = names.length === 1 ? `topic ${names[0]}` : `${names.length} topics`
  return untilPropagated(cluster, `${change} of ${subject}`, async id => {
    const { topics } = await cluster.broker(id, metadata, body)
    return topics.every(({ partitions }) => isRight(partitions.length))
  })
}

/** In this version and later ones, −1 means the brokers' default (KIP-464, Kafka 2.4). */
const firstWithDefaults = 4
const settings = { partitions: 'num.partitions', replicationFactor: 'default.replication.factor' } as const

/**
 * Returns the partition count and replication factor to request for a topic that should get the brokers'
 * defaults. Both are −1 ("use the default") if the brokers support that value. Otherwise the defaults are
 * read from a broker's configuration.
 */
async function defaultCounts(cluster: Cluster) {
  const broker = await anyBroker(cluster)
  if ((broker.versionOf(createTopicsApi) ?? 0) >= firstWithDefaults)
    return { partitions: -1, replicationFactor: -1 }
  const [id] = cluster.brokers.keys()
  const entries = await describeConfigs(cluster, { type: 'broker', name: `${id}` }, Object.values(settings))
  const defaultOf = (key: string) => Number(entries.find(({ name }) => name === key)?.value ?? 1)
  return {
    partitions: defaultOf(settings.partitions),
    replicationFactor: defaultOf(settings.replicationFactor),
  }
}

async function create(
  cluster: Cluster,
  topics: readonly NewTopicInput[],
  mustBeNew: boolean,
  validateOnly = false,
): Promise<void> {
  for (const { name, partitions = -1, replicas } of topics)
    if (replicas !== undefined && partitions >= 0 && partitions !== replicas.length)
      throw new KafkaError(`topic ${name}: \`replicas\` has ${replicas.length} partitions, not ${partitions}`)
  const needsDefaults = topics.some(
    ({ partitions = -1, replicationFactor = -1, replicas }) =>
      replicas === undefined && (partitions < 0 || replicationFactor < 0),
  )
  const defaults = needsDefaults ? await defaultCounts(cluster) : { partitions: -1, replicationFactor: -1 }
  const answer = await cluster.controller(
    createTopicsApi,
    {
      topics: topics.map(({ name, partitions = -1, replicationFactor = -1, replicas, configs = {} }) => ({
        name,
        // Brokers refuse counts beside chosen replicas.
        numPartitions: replicas !== undefined ? -1 : partitions < 0 ? defaults.partitions : partitions,
        replicationFactor:
          replicas !== undefined
            ? -1
            : replicationFactor < 0
              ? defaults.replicationFactor
              : replicationFactor,
        assignments: (replicas ?? []).map((ids, partitionIndex) => ({
          partitionIndex,
          brokerIds: [...ids],
        })),
        configs: Object.entries(configs).map(([key, value]) => ({ name: key, value })),
      })),
      timeoutMs: cluster.requestTimeoutMs,
      validateOnly,
    },
    a => a.topics.map(topic => topic.errorCode),
  )
  for (const { name, errorCode: code, errorMessage } of answer.topics)
    if (mustBeNew || code !== errorCode.TOPIC_ALREADY_EXISTS)
      check(code, `creating topic ${name}`, errorMessage)
}

/**
 * Raises a topic's number of partitions to `count`, and waits until the brokers know the new partitions.
 * Existing keys may then map to different partitions. `replicas` lists the brokers for each new partition; by
 * default, the controller chooses the brokers.
 */
export async function addPartitions(
  cluster: Cluster,
  topic: string,
  count: number,
  { replicas = null as Replicas | null, validateOnly = false } = {},
): Promise<void> {
  const assignments = replicas?.map(ids => ({ brokerIds: [...ids] })) ?? null
  const { results } = await cluster.controller(
    createPartitions,
    { topics: [{ name: topic, count, assignments }], timeoutMs: cluster.requestTimeoutMs, validateOnly },
    answer => answer.results.map(result => result.errorCode),
  )
  for (const { errorCode: code, errorMessage } of results) check(code, `partitions of ${topic}`, errorMessage)
  if (validateOnly) return
  await untilKnown(cluster, 'the growth', [topic], partitions => partitions >= count)
  await cluster.refresh([topic])
}

/**
 * Deletes topics with all their records, and waits until the brokers no longer list them. Topics that do not
 * exist are ignored.
 */
export async function deleteTopics(cluster: Cluster, names: readonly string[]): Promise<void> {
  checkNames(names, 'topic names')
  if (names.length === 0) return
  const answer = await cluster.controller(
    deleteTopicsApi,
    { topicNames: [...names], timeoutMs: cluster.requestTimeoutMs },
    a => a.responses.map(topic => topic.errorCode),
  )
  for (const { name, errorCode: code, errorMessage } of answer.responses)
    if (code !== errorCode.UNKNOWN_TOPIC_OR_PARTITION) check(code, `deleting topic ${name}`, errorMessage)
  await untilKnown(cluster, 'the deletion', names, partitions => partitions === 0)
  internalsOf(cluster).topics.forget(names)
}
