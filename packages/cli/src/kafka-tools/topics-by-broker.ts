import {
  Admin,
  type Cluster,
  type NewTopic,
  type OngoingReassignment,
  type Replicas,
  ServerError,
} from '@vivarium/kafka-client'
import { errorCode, type MetadataResponse, ZERO_UUID } from '@vivarium/kafka-protocol'
import { partitionMinIsr } from '@vivarium/kafka-protocol/internal'
import { metadataOf } from './cluster.ts'
import { isFailure } from './server-error.ts'
import type { PartitionDescription, TopicDescription } from './topic-description.ts'

/** Creates a topic. Rejects if it exists. */
export async function createTopic(cluster: Cluster, topic: NewTopic): Promise<void> {
  // Like Apache's tool, do not wait for leaders: the user may not be allowed to see the topic.
  const options = { mustBeNew: true, awaitsLeaders: false }
  await new Admin(cluster).createTopics([topic], options)
}

export function topicNames(cluster: Cluster): Promise<string[]> {
  return new Admin(cluster).listTopics({ listInternal: true })
}

/** Lists the wanted topics by name. */
export async function listTopics(
  cluster: Cluster,
  isWanted: (name: string) => boolean,
): Promise<MetadataResponse['topics']> {
  const { topics } = await metadataOf(cluster, null)
  return topics
    .filter(topic => topic.name !== null && isWanted(topic.name))
    .sort((a, b) => (a.name! < b.name! ? -1 : 1))
}

export interface Described {
  topics: TopicDescription[]
  liveBrokers: ReadonlySet<number>
  minIsrOf: (topic: TopicDescription, partition: PartitionDescription) => number
}

/** Collects the details of the wanted topics for `--describe`. */
export async function describeTopics(
  cluster: Cluster,
  isWanted: (topic: { name: string; topicId: string }) => boolean,
  { needsController = true }: { needsController?: boolean } = {},
): Promise<Described> {
  const { topics, brokers } = await metadataOf(cluster, null)
  const wanted = topics
    .filter(({ name, topicId }) => name !== null && isWanted({ name, topicId }))
    .sort((a, b) => (a.name! < b.name! ? -1 : 1))
  const names = wanted.map(({ name }) => name!)
  const configs = await new Admin(cluster).describeTopicConfigs(names)
  const moves = await reassignments(cluster, names).catch((error: unknown) => {
    if (needsController || !isFailure(error)) throw error
    return noReassignments
  })
  const described = wanted.map(topic => ({
    name: topic.name!,
    topicId: topic.topicId === ZERO_UUID ? null : topic.topicId,
    configs: new Map(
      (configs.get(topic.name!) ?? [])
        .filter(({ source }) => source !== 'DEFAULT_CONFIG')
        .map(({ name, value }) => [name, value ?? '']),
    ),
    partitions: topic.partitions
      .map((partition): PartitionDescription => {
        const move = moves.get(`${topic.name} ${partition.partitionIndex}`)
        return {
          index: partition.partitionIndex,
          leader: partition.leaderId < 0 ? null : partition.leaderId,
          replicas: partition.replicaNodes,
          isr: partition.isrNodes,
          adding: move?.adding ?? [],
          removing: move?.removing ?? [],
        }
      })
      .sort((a, b) => a.index - b.index),
  }))
  return {
    topics: described,
    liveBrokers: new Set(brokers.map(({ nodeId }) => nodeId)),
    minIsrOf: ({ name }, { replicas, adding }) =>
      partitionMinIsr(
        configs.get(name)?.find(config => config.name === 'min.insync.replicas'),
        replicas.length - adding.length,
      ),
  }
}

/** Running reassignments by `topic partition`. */
type Reassignments = ReadonlyMap<string, OngoingReassignment>
const noReassignments: Reassignments = new Map()

/**
 * Returns the reassignments in progress. The result is empty if the brokers do not support the request, or if
 * this user may not list reassignments.
 */
async function reassignments(cluster: Cluster, names: readonly string[]): Promise<Reassignments> {
  if (names.length === 0) return noReassignments
  try {
    const moves = await new Admin(cluster).listPartitionReassignments()
    return new Map(moves.map(move => [`${move.topic} ${move.partition}`, move]))
  } catch (error) {
    const mayNotAsk: readonly number[] = [
      errorCode.CLUSTER_AUTHORIZATION_FAILED,
      errorCode.UNSUPPORTED_VERSION,
    ]
    if (error instanceof ServerError && mayNotAsk.includes(error.code)) return noReassignments
    throw error
  }
}

/**
 * Increases the number of partitions to `count`. `assignment` lists the replicas of all partitions, including
 * the existing partitions. If it is null, the brokers choose the replicas.
 */
export async function addPartitions(
  cluster: Cluster,
  topics: MetadataResponse['topics'],
  count: number,
  assignment: Replicas | null,
): Promise<void> {
  const outcomes = await Promise.allSettled(
    topics.map(({ name, partitions }) => {
      const replicas = assignment?.slice(partitions.length) ?? null
      return new Admin(cluster).createPartitions(name!, count, { replicas })
    }),
  )
  const failure = outcomes.find(({ status }) => status === 'rejected')
  if (failure !== undefined) throw (failure as PromiseRejectedResult).reason
}
