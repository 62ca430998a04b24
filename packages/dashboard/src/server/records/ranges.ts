import { type Cluster, KafkaError, type TopicPartition } from '@vivarium/kafka-client'
import { partitionKey, partitionName } from '@vivarium/kafka-protocol/internal'
import { matchesPattern } from '../../api/patterns.ts'
import type { Position, RecordSelection } from '../../api/records.ts'
import { readable } from '../brokers/broker-pings.ts'
import { RequestError } from '../http.ts'
import { offsetsByKey } from '../topics/partition-offsets.ts'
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
  /** Only for a live tail: returns the partitions that have been added since the last call, from their start. */
  findAdded?: () => Promise<OffsetRange[]>
}

/** `isOpen` tells which topics the patterns of `also` may match. */
export async function rangesOf(
  cluster: Cluster,
  topic: string,
  selection: RecordSelection,
  isOpen: (topic: string) => boolean,
): Promise<Ranges> {
  const { from, at, partition: onlyPartition, start } = selection
  const list = async () =>
    (await partitionsOf(cluster, topic, selection.also, isOpen)).filter(
      partition =>
        partition.topic !== topic || onlyPartition === undefined || partition.partition === onlyPartition,
    )
  const wanted = await list()
  if (!wanted.some(partition => partition.topic === topic))
    throw new RequestError(404, `${topic} has no partition ${onlyPartition}`)
  const led = await readable(cluster, wanted)
  const startMs = from === 'time' ? Math.max(at, start ?? 0) : start
  const [starts, ends] = await Promise.all([
    offsetsByKey(cluster, led, startMs ?? 'earliest'),
    offsetsByKey(cluster, led, 'latest'),
  ])
  const isAvailable = (partition: TopicPartition) =>
    starts.has(partitionKey(partition)) && ends.has(partitionKey(partition))
  const unavailable = wanted.filter(partition => !isAvailable(partition)).map(partitionName)
  const problem =
    unavailable.length === 0
      ? null
      : `The leader of ${unavailable.join(', ')} does not respond, or waits for its replicas`
  const stretches = wanted.filter(isAvailable).map(partition => {
    const [first, end] = [starts.get(partitionKey(partition))!, ends.get(partitionKey(partition))!]
    if (from === 'live') return { ...partition, offset: end, end: Number.POSITIVE_INFINITY }
    const offset = from === 'offset' && partition.topic === topic ? Math.max(at, first) : first
    return { ...partition, offset: Math.min(offset, end), end }
  })
  return { stretches, problem, ...(from === 'live' && { findAdded: finderOfAdded(wanted, list) }) }
}

function finderOfAdded(
  initial: readonly TopicPartition[],
  list: () => Promise<TopicPartition[]>,
): () => Promise<OffsetRange[]> {
  const known = new Set(initial.map(partitionName))
  return async () => {
    const current = await list().catch(error => {
      // The tail outlasts an outage, and the next call finds what this one has missed.
      if (error instanceof KafkaError && error.isRetriable) return []
      throw error
    })
    const added = current.filter(partition => !known.has(partitionName(partition)))
    for (const partition of added) known.add(partitionName(partition))
    return added.map(partition => ({ ...partition, offset: 0, end: Number.POSITIVE_INFINITY }))
  }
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
