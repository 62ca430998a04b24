import { partitionKey } from '@vivarium/kafka-protocol/internal'
import type { Cluster } from '../cluster/cluster.ts'
import { DamagedRecordsError } from '../common/errors.ts'
import type { RecordCursor } from '../common/record-cursor.ts'
import type { TopicPartition } from '../common/records.ts'
import type { ReaderOptions } from './fetch-options.ts'
import { PartitionReader } from './partition-reader.ts'

/**
 * A request for the last `count` records of a partition. `start` and `end` are the partition's log start and
 * end offsets.
 */
export interface Newest extends TopicPartition {
  readonly count: number
  readonly start: number
  readonly end: number
}

/**
 * The state of a backward search through one partition. Each step reads the preceding range of offsets, and
 * doubles the size of the range.
 */
interface Search {
  readonly wanted: Newest
  /** The number of records that still have to be found. */
  missing: number
  from: number
  to: number
  /** The offsets of the most recent records found in the current range. */
  offsets: number[]
}

/**
 * The fetch wait time is short, because the search reads only existing records and gains nothing by waiting
 * for new records.
 */
const maxWaitMs = 10

/**
 * Finds the offset at which the last `count` records of each partition begin. The result is keyed by `<topic>
 * <partition>`. Subtracting `count` from the end offset would be wrong, because transaction markers, aborted
 * records and compaction leave offsets without a visible record.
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
      // Count an unreadable batch as one record. If the batch is among the requested records, the actual read
      // will report the error.
      if (error.firstOffset < search.to) search.offsets.push(Math.max(search.from, error.firstOffset))
    }
  if (search.offsets.length > 2 * search.missing) search.offsets = search.offsets.slice(-search.missing)
}
