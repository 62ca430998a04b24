import { Admin, errorCodes, type NewTopic, ServerError } from '@vivarium/kafka-client'
import type { Connection } from '../client/connection.ts'
import { ignoredTimeout as timeout } from '../client/context.ts'
import { checkTopic, checkTopicList, need } from '../common/checks.ts'
import { partitionMetadataOf } from '../common/metadata.ts'
import { protocolErrorOf } from '../common/protocol-errors.ts'
import type { ITopicConfig, ITopicMetadata } from '../types/admin.ts'
import { KafkaJSAggregateError, KafkaJSCreateTopicError } from '../types/errors.ts'
import type { AdminArgument } from './argument.ts'

export function listTopics(connection: Connection): Promise<string[]> {
  return connection.use(cluster => new Admin(cluster).listTopics({ listInternal: true }))
}

export async function createTopics(
  connection: Connection,
  options: AdminArgument<'createTopics'>,
): Promise<boolean> {
  connection.context.checkOptions('createTopics', options, {
    topics: true,
    validateOnly: true,
    waitForLeaders: true,
    timeout,
  })
  const { topics, validateOnly = false, waitForLeaders: awaitsLeaders = true } = options
  checkTopicList(topics, 'topics')
  const newTopics = topics.map(topic => newTopicOf(connection, topic))
  const errors: KafkaJSCreateTopicError[] = []
  // A request for each topic gives a result for each.
  await connection.use(cluster =>
    Promise.all(
      newTopics.map(topic =>
        new Admin(cluster)
          .createTopics([topic], { mustBeNew: true, awaitsLeaders, validateOnly })
          .catch(error => {
            if (!(error instanceof ServerError)) throw error
            errors.push(new KafkaJSCreateTopicError(protocolErrorOf(error), topic.name))
          }),
      ),
    ),
  )
  if (errors.every(({ code }) => code === errorCodes.TOPIC_ALREADY_EXISTS)) return errors.length === 0
  throw new KafkaJSAggregateError('Topic creation errors', errors)
}

function newTopicOf({ context }: Connection, config: ITopicConfig): NewTopic {
  context.checkOptions('a new topic', config, {
    topic: true,
    numPartitions: true,
    replicationFactor: true,
    replicaAssignment: true,
    configEntries: true,
  })
  const { topic: name, numPartitions = -1, replicationFactor = -1, replicaAssignment = [] } = config
  const entries = config.configEntries ?? []
  const invalid = `Invalid configEntries for topic "${name}"`
  need(Array.isArray(entries), `${invalid}, must be an array`)
  for (const [i, entry] of entries.entries()) {
    need(typeof entry === 'object' && entry !== null, `${invalid}. Entry ${i} must be an object`)
    for (const key of ['name', 'value'] as const)
      need(typeof entry[key] === 'string', `${invalid}. Entry ${i} must have a valid "${key}" property`)
  }
  const assigned = replicaAssignment.toSorted((a, b) => a.partition - b.partition)
  need(
    assigned.every(({ partition }, i) => partition === i),
    `Invalid replicaAssignment for topic "${name}", the partitions must be numbered from 0 without gaps`,
  )
  return {
    name,
    partitions: Number(numPartitions),
    replicationFactor: Number(replicationFactor),
    configs: Object.fromEntries(entries.map(entry => [entry.name, entry.value])),
    ...(assigned.length > 0 && { replicas: assigned.map(({ replicas }) => replicas) }),
  }
}

export async function deleteTopics(
  connection: Connection,
  options: AdminArgument<'deleteTopics'>,
): Promise<void> {
  connection.context.checkOptions('deleteTopics', options, { topics: true, timeout })
  const { topics } = options
  need(Array.isArray(topics), `Invalid topics array ${topics}`)
  need(
    topics.every(topic => typeof topic === 'string'),
    'Invalid topics array, the names must be a valid string',
  )
  await connection.use(async cluster => {
    const existing = new Set((await cluster.refresh(topics)).map(({ name }) => name))
    await new Admin(cluster).deleteTopics(topics)
    const missing = topics.find(topic => !existing.has(topic))
    if (missing !== undefined)
      throw connection.giveUp(
        protocolErrorOf(new ServerError(errorCodes.UNKNOWN_TOPIC_OR_PARTITION, `deleting topic ${missing}`)),
      )
  })
}

export async function createPartitions(
  connection: Connection,
  options: AdminArgument<'createPartitions'>,
): Promise<boolean> {
  connection.context.checkOptions('createPartitions', options, {
    topicPartitions: true,
    validateOnly: true,
    timeout,
  })
  const { topicPartitions, validateOnly = false } = options
  checkTopicList(topicPartitions, 'topic partitions')
  need(topicPartitions.length > 0, 'Empty topic partitions array')
  await connection.use(cluster =>
    Promise.all(
      topicPartitions.map(({ topic, count, assignments }) =>
        new Admin(cluster).createPartitions(topic, count, {
          replicas: assignments?.length ? assignments : null,
          validateOnly,
        }),
      ),
    ),
  )
  return undefined as unknown as boolean
}

export async function fetchTopicMetadata(
  connection: Connection,
  { topics }: { topics?: string[] } = {},
): Promise<{ topics: ITopicMetadata[] }> {
  for (const topic of topics ?? []) checkTopic(topic)
  const found = await connection.use(cluster =>
    new Admin(cluster).describeTopics(topics?.length ? topics : null),
  )
  return { topics: found.map(topic => ({ name: topic.name, partitions: partitionMetadataOf(topic) })) }
}
