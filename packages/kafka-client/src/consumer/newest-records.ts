import { partitionKey } from '@vivarium/kafka-protocol/internal'
import type { Cluster } from '../cluster/cluster.ts'
import { DamagedRecordsError } from '../common/errors.ts'
import type { RecordCursor } from '../common/record-cursor.ts'
import type { TopicPartition } from '../common/records.ts'
import type { ReaderOptions } from './fetch-options.ts'
import { PartitionReader } from './partition-reader.ts'

/** The newest `count` records of a partition whose log reaches from `start` to `end`. */
export interface Newest extends TopicPartition {
  readonly count: number
  readonly start: number
  readonly end: number
}

/** A search reads ranges of offsets, each before the last one and twice as long. */
interface Search {
  readonly wanted: Newest
  /** Records that the later ranges lacked. */
  missing: number
  from: number
  to: number
  /** The newest offsets of this range that have a record. */
  offsets: number[]
}

/** The records exist already, so a fetch that waits only delays the next range. */
const maxWaitMs = 10

/**
 * Finds the offset of the first of the newest records, by `<topic> <partition>`. Subtracting from the end is not enough: transaction
 * markers, aborted records and compaction leave offsets without a record.
 */
export async function findNewest(
  cluster: Cluster,
  list: readonly Newest[],
  options: ReaderOptions,
  signal: AbortSignal | undefined,
): Promise<Map<string, number>> {
  const found = new Map<string, number>()
  if (list.length === 0) return found
  const reader = new PartitionReader(cluster, { ...options, maxWaitMs })
  const searches = new Map<string, Search>()
  const searchBefore = (wanted: Newest, to: number, length: number, missing: number) => {
    const from = Math.max(wanted.start, to - length)
    searches.set(partitionKey(wanted), { wanted, missing, from, to, offsets: [] })
    reader.add(wanted, from)
  }
  try {
    for (const wanted of list) searchBefore(wanted, wanted.end, wanted.count, wanted.count)
    while (searches.size > 0 && signal?.aborted !== true && !cluster.isClosed) {
      const complete = new Set<Search>()
      for (const fetched of await reader.poll(100)) {
        const search = searches.get(partitionKey(fetched))!
        if (complete.has(search)) continue
        collect(search, fetched.records)
        if (fetched.records.nextOffset >= search.to || fetched.isRewind === true) complete.add(search)
      }
      for (const { wanted, missing, from, to, offsets } of complete)
        if (offsets.length < missing && from > wanted.start)
          searchBefore(wanted, from, 2 * (to - from), missing - offsets.length)
        else {
          found.set(partitionKey(wanted), offsets.at(-missing) ?? from)
          searches.delete(partitionKey(wanted))
          reader.remove(wanted)
        }
    }
    return found
  } finally {
    reader.close()
  }
}

function collect(search: Search, records: RecordCursor): void {
  for (;;)
    try {
      if (!records.next() || records.offset >= search.to) break
      search.offsets.push(records.offset)
    } catch (error) {
      if (!(error instanceof DamagedRecordsError)) throw error
      // It counts as a record, so that the read itself reports it, if it is among the newest.
      if (error.firstOffset < search.to) search.offsets.push(Math.max(search.from, error.firstOffset))
    }
  if (search.offsets.length > 2 * search.missing) search.offsets = search.offsets.slice(-search.missing)
}
