import { errorCode, offsetCommit, offsetFetch } from '@vivarium/kafka-protocol'
import { byTopic } from '@vivarium/kafka-protocol/internal'
import { check, ServerError } from '../common/errors.ts'
import type { Membership, PartitionOffset, TopicPartition } from '../common/records.ts'
import type { Cluster } from './cluster.ts'
import { disbeliefMs } from './known-topics.ts'

export const fencedInstanceHint = 'another member uses the same groupInstanceId'

/**
 * An offset, together with the leader epoch of the preceding record. The epoch lets the next reader detect
 * that the log was truncated (KIP-320).
 */
export interface EpochOffset extends PartitionOffset {
  lastEpoch?: number
}

/**
 * A coordinator writes the offsets of a request as one batch, which must stay well below `message.max.bytes`
 * (1 MiB).
 */
const maxCommitBytes = 256 * 1024
const bytesPerOffset = 64
/** kafkajs resets a group by committing this offset. */
const resetToEarliest = -2

/** Divides offsets among requests, and returns the `topics` of each. */
export function commitRequestsOf(groupId: string, offsets: readonly EpochOffset[]) {
  const chunks: EpochOffset[][] = []
  let bytes = maxCommitBytes
  for (const entry of offsets) {
    if (bytes >= maxCommitBytes) {
      chunks.push([])
      bytes = 0
    }
    chunks.at(-1)!.push(entry)
    bytes += bytesPerOffset + Buffer.byteLength(`${groupId}${entry.topic}${entry.metadata ?? ''}`)
  }
  return chunks.map(chunk =>
    byTopic('name', chunk, ({ partition, offset, metadata = '', lastEpoch = -1 }) => ({
      partitionIndex: partition,
      committedOffset: offset,
      committedLeaderEpoch: lastEpoch,
      committedMetadata: metadata,
    })),
  )
}

/**
 * Commits offsets for a group. Throws ServerError if the group has rebalanced since. With `skipsDeleted`, the offsets
 * of a deleted topic are left out, instead of being retried.
 */
export async function commitOffsets(
  cluster: Cluster,
  offsets: readonly PartitionOffset[],
  member: Membership | { groupId: string },
  { skipsDeleted = false } = {},
): Promise<void> {
  let left = offsets
  await cluster.retry(async () => {
    const result = await commitOnce(cluster, left, member)
    const deleted = skipsDeleted ? await deletedTopics(cluster, result.left, result.error) : new Set()
    left = result.left.filter(({ topic }) => !deleted.has(topic))
    if (left.length > 0) throw result.error
  })
}

/** Retries a commit that must be whole, but gives up early if one of its topics has been deleted. */
export async function retryUnlessDeleted(
  cluster: Cluster,
  offsets: readonly TopicPartition[],
  commit: () => Promise<void>,
): Promise<void> {
  const doubtsUntilMs = cluster.clock.monotonicMs() + disbeliefMs
  const failure = await cluster.retry(() =>
    commit().catch(async (error: Error) => {
      const isBelieved = cluster.clock.monotonicMs() >= doubtsUntilMs
      if (isBelieved && (await deletedTopics(cluster, offsets, error)).size > 0) return error
      throw error
    }),
  )
  if (failure !== undefined) throw failure
}

/** Returns the topics of `offsets` that no longer exist, if that may be why their commit has failed with `error`. */
async function deletedTopics(
  cluster: Cluster,
  offsets: readonly TopicPartition[],
  error: unknown,
): Promise<Set<string>> {
  if (!(error instanceof ServerError) || error.code !== errorCode.UNKNOWN_TOPIC_OR_PARTITION) return new Set()
  const names = new Set(offsets.map(({ topic }) => topic))
  return names.difference(new Set((await cluster.topics([...names])).map(({ name }) => name)))
}

/**
 * Commits offsets without retrying failed partitions. Returns the offsets that were rejected with a retriable
 * error, together with that error. For example, a broker that has just started may not know a topic yet.
 * Throws if a partition is rejected with a non-retriable error.
 */
export async function commitOnce(
  cluster: Cluster,
  offsets: readonly PartitionOffset[],
  member: Membership | { groupId: string },
): Promise<{ left: PartitionOffset[]; error: ServerError | null }> {
  const { groupId } = member
  const isMember = 'memberId' in member
  const who = {
    groupId,
    generationIdOrMemberEpoch: isMember ? member.generationId : -1,
    memberId: isMember ? member.memberId : '',
    groupInstanceId: isMember ? member.groupInstanceId : null,
  }
  const refused = new Set<string>()
  let error: ServerError | null = null
  for (const topics of commitRequestsOf(groupId, offsets)) {
    const answer = await cluster.coordinator(
      'group',
      groupId,
      offsetCommit,
      { ...who, topics },
      firstCommitError,
    )
    for (const { name, partitions } of answer.topics)
      for (const { partitionIndex, errorCode: code } of partitions) {
        if (code === errorCode.NONE) continue
        const hint = code === errorCode.FENCED_INSTANCE_ID ? fencedInstanceHint : null
        error = new ServerError(code, `committing the offset of ${name}-${partitionIndex}`, hint)
        if (!error.isRetriable) throw error
        refused.add(`${name} ${partitionIndex}`)
      }
  }
  return { left: offsets.filter(({ topic, partition }) => refused.has(`${topic} ${partition}`)), error }
}

/** Errors of the coordinator are repeated for each partition. */
export function firstCommitError(answer: {
  topics: readonly { partitions: readonly { errorCode: number }[] }[]
}): number {
  return answer.topics[0]?.partitions[0]?.errorCode ?? 0
}

/**
 * Reads a group's committed offsets, and omits partitions that have none. Unless `awaitsTransactions` is
 * false, waits for open transactions that contain offsets for these partitions. Group members must wait,
 * because they need the final offsets; callers that only display the group's progress need not.
 */
export async function committedOffsets(
  cluster: Cluster,
  groupId: string,
  partitions: readonly TopicPartition[] | null,
  { awaitsTransactions = true, includeResets = false } = {},
): Promise<PartitionOffset[]> {
  const found = await committedEpochOffsets(cluster, groupId, partitions, awaitsTransactions, includeResets)
  return found.map(({ lastEpoch: _, ...offset }) => offset)
}

export async function committedEpochOffsets(
  cluster: Cluster,
  groupId: string,
  partitions: readonly TopicPartition[] | null,
  awaitsTransactions = true,
  includeResets = false,
): Promise<EpochOffset[]> {
  if (partitions?.length === 0) return []
  const topics =
    partitions === null
      ? null
      : [...Map.groupBy(partitions, ({ topic }) => topic)].map(([name, list]) => ({
          name,
          partitionIndexes: list.map(({ partition }) => partition),
        }))
  const ask = (requireStable: boolean) =>
    cluster.coordinator('group', groupId, offsetFetch, { groupId, topics, requireStable }, a => a.errorCode)
  return cluster.retry(async () => {
    const answer = await ask(awaitsTransactions).catch(error => {
      // The request of brokers before Kafka 2.5 lacks this field: they do not wait for open transactions.
      if (error instanceof ServerError && error.message.includes('requireStable')) return ask(false)
      throw error
    })
    check(answer.errorCode, `the offsets of group ${groupId}`)
    const found: EpochOffset[] = []
    for (const { name, partitions: list } of answer.topics)
      for (const {
        partitionIndex,
        committedOffset,
        committedLeaderEpoch,
        metadata,
        errorCode: code,
      } of list) {
        if (code !== errorCode.NONE) throw new ServerError(code, `the offset of ${name}-${partitionIndex}`)
        if (committedOffset >= 0 || (includeResets && committedOffset === resetToEarliest))
          found.push({
            topic: name,
            partition: partitionIndex,
            offset: committedOffset,
            metadata: metadata ?? '',
            lastEpoch: committedLeaderEpoch,
          })
      }
    return found
  })
}
