/**
 * Computes the lag of a group, for the monitor, the dashboard and `vivarium top`.
 *
 * Committed offsets do not tell the whole lag. In a partition without one, the group may have read nothing,
 * may have started at the end, may keep its offsets elsewhere, or may not want the partition at all.
 *
 *     a partition that …                                     its lag is
 *     has a committed offset                                 the records after that offset
 *     has a start offset of a share group                    the unfinished jobs
 *     is empty                                               0
 *     is subscribed to, but was left out of the assignment   all its records, because nobody reads them
 *     has been watched without a commit (`presumed`)         the records that have arrived since then
 *     has none of these                                      unknown
 *
 * Invariants:
 * - Every partition of a topic that the group reads is listed.
 * - A record counts as lag only if the group has not committed it. Records in doubt count as `unknown`.
 */
import { partitionKey } from '@vivarium/kafka-protocol/internal'
import type { PartitionOffset, TopicPartition } from '../common/records.ts'
import type { GroupPosition, QueueState } from './queue-state.ts'

/** A group. Without a description of its members, only `committed` is needed. */
export interface LaggingGroup {
  committed: readonly GroupPosition[]
  state?: string
  /** The name of the assignor. */
  protocol?: string
  members?: readonly { partitions: readonly TopicPartition[] }[]
}

/** The offset from which records count as unread in a partition without a committed offset. */
export interface PresumedOffset extends PartitionOffset {
  isUnassigned?: true
}

/** The offsets of the logs, by `partitionKey`. Partitions that are unavailable are missing. */
export interface LogBounds {
  starts: ReadonlyMap<string, number>
  ends: ReadonlyMap<string, number>
}

export interface PartitionLag extends TopicPartition {
  committed: number | null
  /** The offset from which the lag is counted; null if there is none. */
  position: number | null
  /** null if the position is unknown, or the partition is unavailable. */
  lag: number | null
  /** The number of records that the group may or may not have read; null if the partition is unavailable. */
  unknown: number | null
  isAssigned: boolean
  /** Whether the group subscribes to the partition, but has never committed it and has given it to no member. */
  isUnassigned: boolean
}

/** These assignors hand out every partition that they know. Others may leave some out on purpose. */
const completeAssignors: ReadonlySet<string | undefined> = new Set([
  ...['range', 'roundrobin', 'sticky', 'cooperative-sticky', 'uniform', 'RoundRobinAssigner'],
])

/** Returns the topics in which a group has committed offsets or assigned partitions. */
export function topicsReadBy({ committed, members = [] }: LaggingGroup): string[] {
  const partitions = [...committed, ...members.flatMap(member => member.partitions)]
  return [...new Set(partitions.map(({ topic }) => topic))]
}

/** Returns the lag of a group in each of `partitions`, which are all partitions of some of its topics. */
export function groupLag(
  group: LaggingGroup,
  partitions: readonly TopicPartition[],
  { starts, ends }: LogBounds,
  presumed: readonly PresumedOffset[] = [],
): PartitionLag[] {
  const assigned = (group.members ?? []).flatMap(member => member.partitions)
  const assignedKeys = new Set(assigned.map(partitionKey))
  const isComplete = group.state === 'Stable' && completeAssignors.has(group.protocol)
  const wholeTopics = new Set(isComplete ? assigned.map(({ topic }) => topic) : [])
  const committedAt = new Map(group.committed.map(entry => [partitionKey(entry), entry]))
  const presumedAt = new Map(presumed.map(entry => [partitionKey(entry), entry]))
  // A group that never commits keeps its offsets elsewhere.
  const hasCommits = group.committed.length > 0
  return partitions.map(({ topic, partition }) => {
    const key = partitionKey({ topic, partition })
    const [start, end] = [starts.get(key), ends.get(key)]
    const { offset: committed = null, queue } = committedAt.get(key) ?? {}
    const isAssigned = assignedKeys.has(key)
    const isOpen = hasCommits && committed === null
    const earlier = isOpen ? presumedAt.get(key) : undefined
    const isUnassigned = isOpen && !isAssigned && (wholeTopics.has(topic) || earlier?.isUnassigned === true)
    // A member that gets a partition late may start at its end, so the earlier presumption ends there.
    const watched = earlier?.isUnassigned && isAssigned ? undefined : earlier?.offset
    const position = committed ?? watched ?? (isUnassigned ? start : undefined) ?? null
    const row = { topic, partition, committed, position, isAssigned, isUnassigned }
    if (start === undefined || end === undefined) return { ...row, lag: null, unknown: null }
    const unknown = committed === null ? Math.max(0, Math.min(position ?? end, end) - start) : 0
    const lag = lagIn({ committed: position ?? end, start, end, queue })
    return { ...row, lag: lag === 0 && unknown > 0 ? null : lag, unknown }
  })
}

/**
 * Returns the lag in a partition. Records that retention has deleted before the group read them do not count.
 * `next` is the first record after transaction markers and aborted records.
 */
export function lagIn(offsets: {
  committed: number
  start: number
  end: number
  next?: number | undefined
  queue?: QueueState | undefined
}): number {
  const { committed, start, end, next = 0, queue } = offsets
  if (queue?.jobs != null) return queue.unfinished!
  const distance = Math.max(0, end - Math.max(committed, start, next))
  return Math.min(distance, queue?.unfinished ?? distance)
}

/** Adds up the lag of partitions. If `isPartial`, the true lag may be higher. */
export function totalLag(rows: readonly PartitionLag[]): { lag: number; isPartial: boolean } {
  return {
    lag: rows.reduce((sum, { lag }) => sum + (lag ?? 0), 0),
    isPartial: rows.some(({ unknown }) => unknown !== 0),
  }
}
