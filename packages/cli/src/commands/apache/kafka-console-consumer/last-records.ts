import { type Cluster, type ReceivedRecord, readTopics } from '@vivarium/kafka-client'
import { Fifo } from '@vivarium/platform'

/** A partition's start and end offsets. */
export interface Extent {
  topic: string
  partition: number
  start: number
  end: number
}

interface Wanted {
  readonly count: number
  readonly isReadCommitted: boolean
  /** Without it, every record counts. */
  readonly matches?: ((record: ReceivedRecord) => Promise<boolean>) | undefined
}

const wider = 10

/**
 * Returns the newest `count` records of the given partitions, oldest first. Compaction and transactions leave
 * offsets without a record, so this function reads further back until it has found enough records.
 */
export async function lastRecords(
  cluster: Cluster,
  partitions: readonly Extent[],
  wanted: Wanted,
): Promise<ReceivedRecord[]> {
  const { count } = wanted
  const found: ReceivedRecord[][] = []
  let open = partitions.filter(({ start, end }) => start < end)
  for (let distance = count; open.length > 0; distance *= wider) {
    const lists = await readBack(cluster, open, distance, wanted)
    const isDone = ({ start, end }: Extent, index: number) =>
      lists[index]!.length === count || end - distance <= start
    found.push(...lists.filter((_, index) => isDone(open[index]!, index)))
    open = open.filter((extent, index) => !isDone(extent, index))
  }
  return newest(found, count)
}

/** Reads the last `distance` offsets of each partition, and returns its last `count` records. */
async function readBack(
  cluster: Cluster,
  partitions: readonly Extent[],
  distance: number,
  { count, isReadCommitted, matches }: Wanted,
): Promise<ReceivedRecord[][]> {
  const lists = new Map(
    partitions.map(({ topic, partition }) => [`${topic}-${partition}`, new Fifo<ReceivedRecord>()]),
  )
  const from = [...Map.groupBy(partitions, ({ topic }) => topic)].map(([topic, list]) => ({
    topic,
    offsets: new Map(list.map(({ partition, start, end }) => [partition, Math.max(start, end - distance)])),
  }))
  for await (const records of readTopics(cluster, from, { isReadCommitted, untilEnd: true }))
    for (const record of records) {
      if (matches !== undefined && !(await matches(record))) continue
      const list = lists.get(`${record.topic}-${record.partition}`)!
      list.push(record)
      if (list.length > count) list.shift()
    }
  return [...lists.values()].map(list => list.takeAll())
}

/** Merges the lists by time, without changing the order within a list. */
function newest(lists: ReceivedRecord[][], count: number): ReceivedRecord[] {
  const merged: ReceivedRecord[] = []
  while (merged.length < count) {
    const rest = lists.filter(list => list.length > 0)
    if (rest.length === 0) break
    merged.push(rest.reduce((a, b) => (b.at(-1)!.timestampMs > a.at(-1)!.timestampMs ? b : a)).pop()!)
  }
  return merged.reverse()
}
