import type { Cluster } from '../cluster/cluster.ts'
import { offsetsOf } from '../cluster/log-offsets.ts'
import { TopicWatch } from '../cluster/topic-watch.ts'
import { checkList } from '../common/checks.ts'
import { DamagedRecordsError } from '../common/errors.ts'
import type { PartitionOffset, ReceivedRecord, TopicPartition } from '../common/records.ts'
import { type Fetched, PartitionReader } from './partition-reader.ts'

/** A topic and the place from which to read it. */
export interface ReadFrom {
  topic: string
  /** Number of newest records of each partition to start with. Infinity: all records. 0: only new ones. */
  last?: number
  /** Start offsets of some partitions. For all others, `last` applies. */
  offsets?: ReadonlyMap<number, number>
}

export interface ReadOptions {
  isReadCommitted?: boolean
  /** Aborting it ends the loop. */
  signal?: AbortSignal
  /** Stop after the records that existed at the start, instead of waiting for new ones. */
  untilEnd?: boolean
}

/**
 * Reads all partitions of some topics without a consumer group, and yields records as they arrive. Survives broker failures, and
 * notices partitions that are added.
 */
export async function* readTopics(
  cluster: Cluster,
  from: readonly ReadFrom[],
  options: ReadOptions = {},
): AsyncGenerator<ReceivedRecord[]> {
  checkList(from, 'topic', "[{ topic: 'orders' }]")
  const { isReadCommitted = false, signal, untilEnd = false } = options
  const reader = new PartitionReader(cluster, { isReadCommitted, outOfRange: 'earliest' })
  const wake = () => reader.wake()
  signal?.addEventListener('abort', wake)
  const known = new Map<string, number>()
  let hasMore = false
  const names = from.map(({ topic }) => topic)
  const watch = new TopicWatch(cluster, names, () => {
    hasMore = true
    reader.wake()
  })
  try {
    const places = await startingPlaces(cluster, from, isReadCommitted)
    if (!untilEnd) await watch.counts()
    const open = new Map<string, number>()
    for (const { topic, partition, offset, end } of places) {
      known.set(topic, Math.max(known.get(topic) ?? 0, partition + 1))
      if (untilEnd && offset >= end) continue
      open.set(`${topic} ${partition}`, end)
      reader.add({ topic, partition }, offset)
    }
    while (signal?.aborted !== true && !cluster.isClosed && (!untilEnd || open.size > 0)) {
      if (hasMore) {
        hasMore = false
        for (const place of await addedPartitions(cluster, known, await watch.counts()))
          reader.add(place, place.offset)
      }
      const fetched = await reader.poll(1_000)
      const records = fetched.flatMap(receivedRecords)
      if (untilEnd)
        for (const { topic, partition, records: cursor } of fetched) {
          const end = open.get(`${topic} ${partition}`)
          if (end === undefined || cursor.nextOffset < end) continue
          open.delete(`${topic} ${partition}`)
          reader.remove({ topic, partition })
        }
      if (records.length > 0) yield records
    }
  } finally {
    signal?.removeEventListener('abort', wake)
    watch.close()
    reader.close()
  }
}

/** Returns the partitions that were added to topics since the last call, starting at their first record. */
async function addedPartitions(
  cluster: Cluster,
  known: Map<string, number>,
  counts: ReadonlyMap<string, number>,
): Promise<PartitionOffset[]> {
  const added = [...counts].flatMap(([topic, count]) => {
    const before = known.get(topic) ?? 0
    known.set(topic, Math.max(before, count))
    return Array.from({ length: Math.max(0, count - before) }, (_, i) => ({ topic, partition: before + i }))
  })
  return added.length === 0 ? [] : offsetsOf(cluster, added, 'earliest')
}

async function startingPlaces(
  cluster: Cluster,
  from: readonly ReadFrom[],
  isReadCommitted: boolean,
): Promise<(PartitionOffset & { end: number })[]> {
  const wanted = await Promise.all(
    from.map(async ({ topic, last = 0, offsets }) => {
      const { partitions } = await cluster.topic(topic)
      return partitions.map((_, partition) => ({ topic, partition, last, offset: offsets?.get(partition) }))
    }),
  )
  const partitions = wanted.flat()
  if (partitions.length === 0) return []
  const [starts, ends] = await Promise.all([
    offsetsOf(cluster, partitions, 'earliest'),
    offsetsOf(cluster, partitions, 'latest', isReadCommitted),
  ])
  const at = (places: readonly PartitionOffset[], { topic, partition }: TopicPartition) =>
    places.find(place => place.topic === topic && place.partition === partition)!.offset
  return partitions.map(place => {
    const start = at(starts, place)
    const end = at(ends, place)
    const offset = Math.min(Math.max(place.offset ?? end - place.last, start), end)
    return { topic: place.topic, partition: place.partition, offset, end }
  })
}

/** Converts fetched records to objects. Throws a DamagedRecordsError that names the partition. */
export function receivedRecords({ topic, partition, records }: Fetched): ReceivedRecord[] {
  const list: ReceivedRecord[] = []
  try {
    while (records.next()) {
      const { offset, timestampMs, timestampType, key, value, headers } = records
      list.push({ topic, partition, offset, timestampMs, timestampType, key, value, headers })
    }
  } catch (error) {
    if (!(error instanceof DamagedRecordsError)) throw error
    throw new DamagedRecordsError(`${topic}-${partition}: `, error, error.cause as Error)
  }
  return list
}
