import { MalformedBytesError } from '@vivarium/bytes'
import { type Cluster, ConnectionError, ServerError, type TopicPartition } from '@vivarium/kafka-client'
import {
  BatchCursor,
  batchHeaderBytes,
  CorruptBatchError,
  checkRecords,
  decodeRecords,
  decompress,
  fetch,
} from '@vivarium/kafka-protocol'
import { partitionName } from '@vivarium/kafka-protocol/internal'
import { readAhead } from '@vivarium/platform/internal/base'
import { committedOffsets, groupsOf } from '../../kafka-tools/groups.ts'
import { leadersOf } from '../../kafka-tools/offsets.ts'
import { type Finding, problem, unexamined } from './finding.ts'

const mostUnpackedBytes = 256 * 1024 * 1024
/** Maximum number of partitions to examine, since each costs a request. */
const maxPartitions = 1_000

interface Position extends TopicPartition {
  offset: number
  /** The groups whose committed offset this is. */
  groups: string[]
}

/**
 * Finds consumer groups that are stuck at invalid records, which no consumer can read. Brokers reject
 * invalid records, but an existing log may hold some.
 */
export async function examineNextRecords(cluster: Cluster): Promise<Finding[]> {
  try {
    const positions = await groupPositions(cluster)
    const leaders = await leadersOf(
      cluster,
      positions.map(({ topic }) => topic),
    )
    const findings: Finding[] = []
    const obstacleAt = async (position: Position) => {
      const leader = leaders.get(partitionName(position))
      return leader === undefined ? null : obstacle(await recordsAt(cluster, leader, position))
    }
    for await (const [position, found] of readAhead(positions.slice(0, maxPartitions), obstacleAt))
      if (found !== null) findings.push(judge(position, found))
    return findings
  } catch (error) {
    // Other findings already report brokers that do not respond.
    if (error instanceof ConnectionError) return []
    if (!(error instanceof ServerError)) throw error
    return [unexamined('groups', error, 'the groups and their topics')]
  }
}

async function groupPositions(cluster: Cluster): Promise<Position[]> {
  const positions = new Map<string, Position>()
  const ids = (await groupsOf(cluster)).map(({ id }) => id)
  for await (const [id, committed] of readAhead(ids, id => committedOffsets(cluster, id)))
    for (const position of committed) {
      const key = `${partitionName(position)} ${position.offset}`
      const known = positions.get(key)
      if (known === undefined) positions.set(key, { ...position, groups: [id] })
      else known.groups.push(id)
    }
  return [...positions.values()]
}

async function recordsAt(cluster: Cluster, leader: number, position: Position): Promise<Buffer | null> {
  const { topic, partition, offset: fetchOffset } = position
  // A broker sends one whole batch, however small the limit is.
  const partitions = [{ partition, fetchOffset, partitionMaxBytes: 1 }]
  const limits = { replicaId: -1, maxWaitMs: 0, minBytes: 0, maxBytes: 1 }
  const answer = await cluster.broker(
    leader,
    fetch,
    { ...limits, topics: [{ topic, partitions }] },
    { lane: 'fetch' },
  )
  return answer.responses[0]?.partitions[0]?.records ?? null
}

interface Obstacle {
  firstOffset: number
  nextOffset: number
  reason: string
}

/** Examines the first batch. Returns null if it can be read. */
function obstacle(records: Buffer | null): Obstacle | null {
  const batch = new BatchCursor(records ?? Buffer.alloc(0))
  if (!batch.next()) return null
  const { start, position, recordCount, lastOffsetDelta, compression, isLegacy } = batch
  try {
    batch.validate()
    const stored = batch.buffer.subarray(start + batchHeaderBytes, position)
    // Java's consumers make the same check. Compaction leaves gaps between offsets, which are valid.
    if (!isLegacy && recordCount === lastOffsetDelta + 1)
      checkRecords(decompress(compression, stored, mostUnpackedBytes), recordCount)
    else Array.from(decodeRecords(batch.buffer.subarray(start, position)))
    return null
  } catch (error) {
    if (!(error instanceof MalformedBytesError || error instanceof CorruptBatchError)) throw error
    return { firstOffset: batch.baseOffset, nextOffset: batch.lastOffset + 1, reason: error.message }
  }
}

function judge(
  { topic, partition, groups }: Position,
  { firstOffset, nextOffset, reason }: Obstacle,
): Finding {
  const group = groups.length === 1 ? `group ${groups[0]} is stuck` : `groups ${groups.join(', ')} are stuck`
  return problem(
    partitionName({ topic, partition }),
    `no consumer can read offsets ${firstOffset} to ${nextOffset - 1}, so ${group}: ${reason}`,
    `stop its members, then: kafka-consumer-groups.sh --group ${groups[0]} --topic ${topic}:${partition} --reset-offsets --to-offset ${nextOffset} --execute. Or delete these records and all before them: kafka-delete-records.sh with the offset ${nextOffset}`,
  )
}
