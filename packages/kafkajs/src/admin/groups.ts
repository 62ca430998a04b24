import { Admin, type Cluster, type PartitionOffset, ServerError } from '@vivarium/kafka-client'
import { byTopic, partitionKey } from '@vivarium/kafka-client/internal'
import type { Connection } from '../client/connection.ts'
import { checkTopic, earliest, latest, need, offsetOf, partitionOf } from '../common/checks.ts'
import { currentPartitionsOf } from '../common/metadata.ts'
import { offsetsAt } from '../common/offsets.ts'
import { protocolErrorOf } from '../common/protocol-errors.ts'
import type {
  DeleteGroupsResult,
  FetchOffsetsPartition,
  GroupDescriptions,
  GroupOverview,
} from '../types/admin.ts'
import { KafkaJSDeleteGroupsError, type KafkaJSDeleteGroupsErrorGroups } from '../types/errors.ts'
import type { ConsumerGroupState } from '../types/records.ts'
import type { AdminArgument } from './argument.ts'

export async function listGroups(connection: Connection): Promise<{ groups: GroupOverview[] }> {
  const groups = await connection.use(cluster => new Admin(cluster).listGroups())
  return { groups: groups.map(({ groupId, protocolType }) => ({ groupId, protocolType })) }
}

export async function describeGroups(connection: Connection, groupIds: string[]): Promise<GroupDescriptions> {
  const groups = await connection.use(cluster => new Admin(cluster).describeConsumerGroups(groupIds))
  return {
    groups: groups.map(({ groupId, state, protocolType, protocol, members }) => ({
      errorCode: 0,
      groupId,
      state: state as ConsumerGroupState,
      protocolType,
      protocol,
      members: members.map(({ memberId, clientId, host, metadata, assignment }) => ({
        memberId,
        clientId,
        clientHost: host,
        memberMetadata: metadata,
        memberAssignment: assignment,
      })),
    })),
  }
}

export async function deleteGroups(
  connection: Connection,
  groupIds: string[],
): Promise<DeleteGroupsResult[]> {
  need(Array.isArray(groupIds), `Invalid groupIds array ${groupIds}`)
  for (const groupId of groupIds)
    need(typeof groupId === 'string', `Invalid groupId name: ${JSON.stringify(groupId)}`)
  const refused: KafkaJSDeleteGroupsErrorGroups[] = []
  for (const groupId of groupIds)
    await connection.use(cluster =>
      new Admin(cluster).deleteConsumerGroups([groupId]).catch(error => {
        if (!(error instanceof ServerError)) throw error
        refused.push({ groupId, errorCode: error.code, error: protocolErrorOf(error) })
      }),
    )
  if (refused.length > 0) throw new KafkaJSDeleteGroupsError('Error in DeleteGroups', refused)
  return groupIds.map(groupId => ({ groupId, errorCode: 0 }))
}

export async function fetchOffsets(
  connection: Connection,
  { groupId, topics = [], resolveOffsets }: AdminArgument<'fetchOffsets'>,
): Promise<{ topic: string; partitions: FetchOffsetsPartition[] }[]> {
  need(groupId, `Invalid groupId ${groupId}`)
  need(Array.isArray(topics), 'Expected topics array to be set')
  return connection.use(async cluster => {
    const wanted = (await Promise.all(topics.map(topic => currentPartitionsOf(cluster, topic)))).flat()
    const committed = await new Admin(cluster).listConsumerGroupOffsets(
      groupId,
      topics.length === 0 ? null : wanted,
      { includeResets: true },
    )
    const offsets = new Map<string, PartitionOffset>(
      [...wanted.map(partition => ({ ...partition, offset: latest })), ...committed].map(entry => [
        partitionKey(entry),
        entry,
      ]),
    )
    if (resolveOffsets) {
      const resolved = await resolveEnds(cluster, [...offsets.values()])
      if (resolved.length > 0) await commitToEmptyGroup(cluster, groupId, resolved)
      for (const entry of resolved) offsets.set(partitionKey(entry), entry)
    }
    return byTopic('topic', offsets.values(), ({ partition, offset, metadata }) => ({
      partition,
      offset: `${offset}`,
      metadata: metadata || null,
    }))
  })
}

/** Returns the real offsets for those that stand for an end of their partition. */
async function resolveEnds(
  cluster: Cluster,
  offsets: readonly PartitionOffset[],
): Promise<PartitionOffset[]> {
  const at = (end: number) => offsets.filter(({ offset }) => offset === end)
  return [
    ...(await offsetsAt(cluster, at(earliest), 'earliest')),
    ...(await offsetsAt(cluster, at(latest), 'latest')),
  ]
}

export async function setOffsets(
  connection: Connection,
  { groupId, topic, partitions }: AdminArgument<'setOffsets'>,
): Promise<void> {
  need(groupId, `Invalid groupId ${groupId}`)
  checkTopic(topic)
  need(partitions?.length, 'Invalid partitions')
  const offsets = partitions.map(({ partition, offset }) => ({
    topic,
    partition: partitionOf(partition),
    offset: offsetOf(offset, earliest),
  }))
  await connection.use(async cluster => {
    // A commit would retry for a topic that does not exist.
    await cluster.topic(topic)
    await commitToEmptyGroup(cluster, groupId, offsets)
  })
}

export async function resetOffsets(
  connection: Connection,
  options: AdminArgument<'resetOffsets'>,
): Promise<void> {
  const { groupId, topic } = options
  need(groupId, `Invalid groupId ${groupId}`)
  checkTopic(topic)
  const offset = options.earliest ? earliest : latest
  await connection.use(async cluster => {
    const partitions = await currentPartitionsOf(cluster, topic)
    await commitToEmptyGroup(
      cluster,
      groupId,
      partitions.map(partition => ({ ...partition, offset })),
    )
  })
}

async function commitToEmptyGroup(
  cluster: Cluster,
  groupId: string,
  offsets: readonly PartitionOffset[],
): Promise<void> {
  const admin = new Admin(cluster)
  const [{ state }] = await admin.describeConsumerGroups([groupId])
  need(
    state === 'Empty' || state === 'Dead',
    `The consumer group must have no running instances, current state: ${state}`,
  )
  await admin.alterConsumerGroupOffsets(groupId, offsets)
}
