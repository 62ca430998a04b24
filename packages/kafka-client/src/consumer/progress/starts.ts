import type { Cluster } from '../../cluster/cluster.ts'
import { committedOffsets } from '../../cluster/group-offsets.ts'
import { availableOffsets } from '../../cluster/log-offsets.ts'
import type { PartitionOffset, TopicPartition } from '../../common/records.ts'
import type { ConsumerContext } from '../context.ts'
import { decodeBeginning, encodeBeginning } from './beginnings.ts'
import { type Start, unknownOffset } from './positions.ts'

/**
 * Chooses the start offsets of partitions for which the group has no committed offset.
 *
 * `latest` normally starts at the log end offset. The exception is a partition that was added after the group
 * first started: it is read from the beginning, because all its records are newer than the group. With
 * `isReadCommitted`, the last stable offset replaces the log end offset, so that open transactions are read
 * in full.
 */
export async function startsOf(
  context: ConsumerContext,
  partitions: readonly TopicPartition[],
  commitsAll: boolean,
): Promise<Start[]> {
  const { earliest = [], latest = [] } = Object.groupBy(partitions, partition =>
    context.options.startOf(partition.topic),
  )
  const firsts = await startsAt(context.cluster, earliest, 'earliest')
  return latest.length === 0 ? firsts : [...firsts, ...(await latestStarts(context, latest, commitsAll))]
}

/** An unavailable partition gets its offset later, so that it does not hold up the others. */
async function startsAt(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  at: 'earliest' | 'latest',
  isReadCommitted = false,
): Promise<Start[]> {
  const lateStart = at === 'earliest' ? at : Math.floor(cluster.clock.wallMs())
  const { offsets, failures } = await availableOffsets(cluster, partitions, at, { isReadCommitted })
  return [
    ...offsets,
    ...failures.map(({ topic, partition }) => ({ topic, partition, offset: unknownOffset, lateStart })),
  ]
}

async function latestStarts(
  { cluster, options, topics, isReadCommitted }: ConsumerContext,
  partitions: readonly TopicPartition[],
  commitsAll: boolean,
): Promise<Start[]> {
  const found = await beginnings(cluster, options.groupId, partitions, commitsAll)
  const began = (topic: string) => Math.min(found.get(topic)!, topics.firstCount(topic))
  const [added = [], others = []] = [true, false].map(isAdded =>
    partitions.filter(({ topic, partition }) => partition >= began(topic) === isAdded),
  )
  const starts = await Promise.all([
    startsAt(cluster, added, 'earliest'),
    startsAt(cluster, others, 'latest', isReadCommitted),
  ])
  return starts.flat().map(position => ({ ...position, metadata: encodeBeginning(began(position.topic)) }))
}

/**
 * Returns the number of partitions that each topic had when the group began to read that topic. The number is
 * derived from the group's committed offsets, and is Infinity if they do not reveal it.
 */
async function beginnings(
  cluster: Cluster,
  groupId: string,
  partitions: readonly TopicPartition[],
  commitsAll: boolean,
): Promise<ReadonlyMap<string, number>> {
  const names = [...new Set(partitions.map(({ topic }) => topic))]
  const all = names.flatMap(topic =>
    (cluster.known(topic)?.partitions ?? []).map((_, partition) => ({ topic, partition })),
  )
  const committed = await committedOffsets(cluster, groupId, all, { awaitsTransactions: false })
  const byTopic = Map.groupBy(committed, ({ topic }) => topic)
  return new Map(names.map(name => [name, beginningOf(byTopic.get(name) ?? [], commitsAll)]))
}

function beginningOf(committed: readonly PartitionOffset[], commitsAll: boolean): number {
  const told = committed.map(({ metadata }) => decodeBeginning(metadata)).filter(count => count !== null)
  if (told.length > 0) return told.reduce((a, b) => Math.min(a, b))
  // Java's client commits an offset for every partition, so a partition without an offset must have been
  // added later. Other clients, such as kafkajs, commit nothing for empty partitions, so a missing offset
  // proves nothing. Gaps in the committed partition numbers reveal such a client.
  const count = committed.length
  const hasGaps = committed.some(({ partition }) => partition >= count)
  return !commitsAll || count === 0 || hasGaps ? Number.POSITIVE_INFINITY : count
}
