import type { Cluster, PartitionOffset, TopicPartition } from '@vivarium/kafka-client'
import { offsetsOf } from '@vivarium/kafka-client/internal'
import { partitionName } from '@vivarium/kafka-protocol/internal'
import { matchesPattern } from '../../api/patterns.ts'
import type { Position, RecordSelection } from '../../api/records.ts'
import { readable } from '../brokers/broker-pings.ts'
import { RequestError } from '../http.ts'
import type { OffsetRange } from './read-offset-ranges.ts'
import { namesIn } from './record.ts'

const maxTopics = 100
/** Individually selected records that are fewer than this many offsets apart are read as one range. */
const maxGap = 10_000

/** The offsets in which the records of a selection can be. */
export interface Ranges {
  /** One for each partition that can be read. */
  stretches: OffsetRange[]
  /** A message that names the unreadable partitions; null if there are none. */
  problem: string | null
}

/** `isOpen` tells which topics the patterns of `also` may match. */
export async function rangesOf(
  cluster: Cluster,
  topic: string,
  selection: RecordSelection,
  isOpen: (topic: string) => boolean,
): Promise<Ranges> {
  const { from, at, partition: onlyPartition, start } = selection
  const wanted = (await partitionsOf(cluster, topic, selection.also, isOpen)).filter(
    partition =>
      partition.topic !== topic || onlyPartition === undefined || partition.partition === onlyPartition,
  )
  if (!wanted.some(partition => partition.topic === topic))
    throw new RequestError(404, `${topic} has no partition ${onlyPartition}`)
  const led = await readable(cluster, wanted)
  const unavailable = [...new Set(wanted).difference(new Set(led))].map(partitionName)
  const problem = unavailable.length === 0 ? null : `The leader of ${unavailable.join(', ')} does not respond`
  const startMs = from === 'time' ? Math.max(at, start ?? 0) : start
  const [starts, ends] = await Promise.all([
    offsetsAt(cluster, led, startMs ?? 'earliest'),
    offsetsAt(cluster, led, 'latest'),
  ])
  const stretches = led.map(partition => {
    const end = ends(partition)
    if (from === 'live') return { ...partition, offset: end, end: Number.POSITIVE_INFINITY }
    const offset =
      from === 'offset' && partition.topic === topic ? Math.max(at, starts(partition)) : starts(partition)
    return { ...partition, offset: Math.min(offset, end), end }
  })
  return { stretches, problem }
}

/** Looks up an offset in each partition. */
export async function offsetsAt(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  at: 'earliest' | 'latest' | number,
): Promise<(partition: TopicPartition) => number> {
  const found: PartitionOffset[] = partitions.length === 0 ? [] : await offsetsOf(cluster, partitions, at)
  const byName = new Map(found.map(position => [partitionName(position), position.offset]))
  return partition => byName.get(partitionName(partition))!
}

async function partitionsOf(
  cluster: Cluster,
  topic: string,
  also: string,
  isOpen: (topic: string) => boolean,
): Promise<TopicPartition[]> {
  const patterns = namesIn(also)
  const existing = patterns.some(pattern => pattern.includes('*')) ? await cluster.refresh(null) : []
  const expanded = (pattern: string) =>
    existing.flatMap(({ name, isInternal }) =>
      !isInternal && isOpen(name) && matchesPattern(pattern, name) ? name : [],
    )
  const names = new Set([
    topic,
    ...patterns.flatMap(pattern => (pattern.includes('*') ? expanded(pattern) : pattern)),
  ])
  if (names.size > maxTopics)
    throw new RequestError(
      400,
      `${names.size} topics match, but at most ${maxTopics} can be read at once. Narrow the list`,
    )
  // Partitions may have been added since the metadata was cached.
  await cluster.refresh([...names])
  const topics = await Promise.all([...names].map(name => cluster.topic(name)))
  return topics.flatMap(({ name, partitions }) =>
    partitions.map((_, partition) => ({ topic: name, partition })),
  )
}

export function positionsIn(only: string): Position[] {
  return [...new Set(namesIn(only))].map(pair => {
    const [partition, offset] = pair.split(':').map(Number)
    return { partition: partition!, offset: offset! }
  })
}

/**
 * Narrows `stretches` to short offset ranges around `positions`. Returns the ranges in rounds, with at most
 * one range per partition in each round.
 */
export function roundsAround(
  stretches: readonly OffsetRange[],
  positions: readonly Position[],
): OffsetRange[][] {
  const rounds: OffsetRange[][] = []
  for (const stretch of stretches) {
    const offsets = positions
      .filter(({ partition, offset }) => partition === stretch.partition && isWithin(stretch, offset))
      .map(({ offset }) => offset)
      .sort((a, b) => a - b)
    const parts: OffsetRange[] = []
    for (const offset of offsets) {
      const last = parts.at(-1)
      if (last !== undefined && offset - last.end < maxGap) last.end = offset + 1
      else parts.push({ ...stretch, offset, end: offset + 1 })
    }
    for (const [round, part] of parts.entries()) rounds[round] = [...(rounds[round] ?? []), part]
  }
  return rounds
}

function isWithin({ offset: start, end }: OffsetRange, offset: number): boolean {
  return offset >= start && offset < end
}

export function lengthOf(stretches: readonly OffsetRange[]): number {
  return stretches.reduce((sum, { offset, end }) => sum + end - offset, 0)
}
