import { errorCode, offsetFetch } from '@vivarium/kafka-protocol'
import { chargeWork, pushTo } from '@vivarium/platform/internal/base'
import type { Broker } from '../broker.ts'
import { partitionKey, splitPartition } from '../coordination/topic-partitions.ts'
import { appliesTo, type CommittedOffset, type CommittedOffsets } from '../groups/committed-offsets.ts'
import { storedOffset } from '../groups/zookeeper-offsets.ts'
import { handler } from '../requests/handler.ts'
import { describeAll } from '../requests/long-lists.ts'
import type { Permission } from '../requests/permissions.ts'
import { withFewRepeats } from '../requests/repeated-items.ts'
import type { Client } from '../security/client.ts'

export const permission: Permission = { inHandler: ['Describe Group', 'Describe Topic'] }

type PartitionRequest = readonly { name: string; partitionIndexes: readonly number[] }[] | null

const firstVersionWithGroups = 8
/** The CPU time for describing and encoding one offset. */
const offsetMs = 0.001

/**
 * Returns a group's committed offsets.
 *
 *  v0   reads the offsets that OffsetCommit v0 stored in ZooKeeper
 *  v2   null topics ask for all partitions; errors of the whole group have a field of their own
 *  v7   `requireStable`: offsets that an open transaction may change are withheld (KIP-447)
 *  v8   asks for several groups at once (KIP-709)
 *  v9   members of groups with the consumer protocol send their epoch (KIP-848)
 */
export default handler(offsetFetch, [0, 9], async (request, { apiVersion, client }, broker) => {
  if (apiVersion === 0) {
    const asked = sift(client, request.groupId, request.topics)
    const found = await oldOffsetsOf(broker, request.groupId, asked.allowed ?? [])
    return { topics: [...found, ...asked.refused] }
  }
  const { requireStable } = request
  if (apiVersion >= firstVersionWithGroups) {
    const groups = withFewRepeats(request.groups, ({ groupId }) => groupId)
    const sources = await Promise.all(groups.map(({ groupId }) => sourceOf(broker, client, groupId)))
    const list = { api: offsetFetch, apiVersion, field: 'groups' }
    return {
      groups: await describeAll(broker, list, groups, ({ groupId, topics, ...member }, at) => {
        const refused = checkMember(broker, groupId, member)
        if (refused !== errorCode.NONE) return { groupId, errorCode: refused }
        chargeWork(broker.clock, broker.groups.offsetCountOf(groupId) * offsetMs)
        return { groupId, ...allowedOffsetsOf(broker, sources[at]!, client, groupId, topics, requireStable) }
      }),
    }
  }
  const source = await sourceOf(broker, client, request.groupId)
  const { errorCode: code, topics } = allowedOffsetsOf(
    broker,
    source,
    client,
    request.groupId,
    request.topics,
    requireStable,
  )
  if (apiVersion >= 2 || code === errorCode.NONE) return { errorCode: code, topics }
  return {
    topics: topics.map(topic => ({
      ...topic,
      partitions: topic.partitions.map(p => ({ ...p, errorCode: code })),
    })),
  }
})

/** The offsets of a group's coordinator, or an error code. */
type Source = CommittedOffsets | number

/** An unauthorized client must not make the coordinator prove its leadership, which writes a record. */
function sourceOf(broker: Broker, client: Client, groupId: string): Promise<Source> | Source {
  return client.sees('Describe', 'Group', groupId)
    ? broker.groups.offsets(groupId)
    : errorCode.GROUP_AUTHORIZATION_FAILED
}

function checkMember(
  broker: Broker,
  groupId: string,
  { memberId, memberEpoch }: { memberId: string | null; memberEpoch: number },
): number {
  const group = broker.groups.group(groupId, errorCode.NONE)
  const isNew = typeof group === 'object' && group.type === 'consumer'
  return isNew ? group.checkFetch(memberId, memberEpoch) : errorCode.NONE
}

/**
 * Returns a group's offsets for the topics that the client may describe. Other topics are omitted, or get an
 * authorization error if the client has named them explicitly.
 */
function allowedOffsetsOf(
  broker: Broker,
  source: Source,
  client: Client,
  groupId: string,
  asked: PartitionRequest,
  requireStable: boolean,
) {
  const { code, allowed, refused } = sift(client, groupId, asked)
  if (code !== errorCode.NONE) return { errorCode: code, topics: refused }
  const found = offsetsOf(broker, source, groupId, allowed, requireStable)
  const isSeen = ({ name }: { name: string }) => asked !== null || client.sees('Describe', 'Topic', name)
  return { ...found, topics: [...found.topics.filter(isSeen), ...refused] }
}

function sift(client: Client, groupId: string, asked: PartitionRequest) {
  const mayUseGroup = client.may('Describe', 'Group', groupId)
  const isAllowed = new Map(
    asked?.map(topic => [topic, mayUseGroup && client.may('Describe', 'Topic', topic.name)]),
  )
  const code = mayUseGroup ? errorCode.NONE : errorCode.GROUP_AUTHORIZATION_FAILED
  const topicCode = mayUseGroup ? errorCode.TOPIC_AUTHORIZATION_FAILED : code
  const refused = (asked ?? [])
    .filter(topic => isAllowed.get(topic) === false)
    .map(({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map(index => ({ ...absent(index), errorCode: topicCode as number })),
    }))
  return {
    code: code as number,
    allowed: asked?.filter(topic => isAllowed.get(topic) === true) ?? null,
    refused,
  }
}

/** Version 0: offsets stored in ZooKeeper. A partition without one gets UNKNOWN_TOPIC_OR_PARTITION. */
function oldOffsetsOf(broker: Broker, groupId: string, asked: NonNullable<PartitionRequest>) {
  return Promise.all(
    asked.map(async ({ name, partitionIndexes }) => ({
      name,
      partitions: await Promise.all(
        partitionIndexes.map(async partitionIndex => {
          const isKnown = broker.metadata.partition(name, partitionIndex) !== null
          const offset = isKnown ? await storedOffset(broker, groupId, name, partitionIndex) : null
          if (offset === null)
            return { ...absent(partitionIndex), errorCode: errorCode.UNKNOWN_TOPIC_OR_PARTITION as number }
          return { ...absent(partitionIndex), committedOffset: offset }
        }),
      ),
    })),
  )
}

function offsetsOf(
  { metadata }: Broker,
  offsets: Source,
  groupId: string,
  asked: PartitionRequest,
  requireStable: boolean,
) {
  if (typeof offsets === 'number')
    return {
      errorCode: offsets,
      topics: (asked ?? []).map(topic => ({
        name: topic.name,
        partitions: topic.partitionIndexes.map(absent),
      })),
    }
  const stored = offsets.of(groupId)
  // The offsets of an unknown topic apply, because an undelete restores them before the topic exists.
  const applies = (commit: CommittedOffset, topic: string) =>
    appliesTo(commit, metadata.topic(topic)?.topicId)
  const mayBeUnstable = requireStable && offsets.isAwaiting(groupId)
  const describe = (partitionIndex: number, key: string, commit: CommittedOffset | undefined) => {
    if (mayBeUnstable && offsets.isUnstable(groupId, key))
      return { ...absent(partitionIndex), errorCode: errorCode.UNSTABLE_OFFSET_COMMIT as number }
    if (commit === undefined) return absent(partitionIndex)
    return {
      partitionIndex,
      committedOffset: commit.offset,
      committedLeaderEpoch: commit.leaderEpoch,
      metadata: commit.metadata,
      errorCode: errorCode.NONE as number,
    }
  }
  const describeAsked = ({ name, partitionIndexes }: NonNullable<PartitionRequest>[number]) => ({
    name,
    partitions: withFewRepeats(partitionIndexes).map(partition => {
      const key = partitionKey({ topic: name, partition })
      const commit = stored.get(key)
      return describe(partition, key, commit !== undefined && applies(commit, name) ? commit : undefined)
    }),
  })
  if (asked !== null) {
    const topics = withFewRepeats(asked, ({ name }) => name).map(describeAsked)
    return { errorCode: errorCode.NONE as number, topics }
  }
  const byTopic = new Map<string, ReturnType<typeof describe>[]>()
  // A transaction's offsets take effect only after its commit was acknowledged. If a partition without an earlier
  // offset were left out until then, as it is by Apache's broker, the group would seem never to have read it.
  const unstable = new Set(mayBeUnstable ? offsets.unstableKeys(groupId) : [])
  for (const key of unstable) {
    const { topic, partition } = splitPartition(key)
    pushTo(byTopic, topic, describe(partition, key, undefined))
  }
  for (const [key, commit] of stored) {
    const { topic, partition } = splitPartition(key)
    if (!unstable.has(key) && applies(commit, topic)) pushTo(byTopic, topic, describe(partition, key, commit))
  }
  const topics = Array.from(byTopic, ([name, partitions]) => ({ name, partitions }))
  return { errorCode: errorCode.NONE as number, topics }
}

function absent(partitionIndex: number) {
  return {
    partitionIndex,
    committedOffset: -1,
    committedLeaderEpoch: -1,
    metadata: '',
    errorCode: errorCode.NONE as number,
  }
}
