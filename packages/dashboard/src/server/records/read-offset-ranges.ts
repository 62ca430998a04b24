import type { Cluster, PartitionOffset } from '@vivarium/kafka-client'
import { type Fetched, PartitionReader } from '@vivarium/kafka-client/internal'
import { partitionKey } from '@vivarium/kafka-protocol/internal'

const pollMs = 1_000

/** A part of a partition, from `offset` up to `end`, exclusive. */
export interface OffsetRange extends PartitionOffset {
  end: number
}

/**
 * Reads the records in each offset range. The last fetch of a range may include records beyond the range's
 * end.
 */
export async function* readOffsetRanges(
  cluster: Cluster,
  ranges: readonly OffsetRange[],
  signal: AbortSignal,
  { isReadCommitted = false } = {},
): AsyncGenerator<Fetched> {
  const reader = new PartitionReader(cluster, { outOfRange: 'earliest', isReadCommitted })
  const wake = () => reader.wake()
  signal.addEventListener('abort', wake)
  try {
    const open = new Map<string, OffsetRange>()
    for (const range of ranges.filter(({ offset, end }) => offset < end)) {
      open.set(partitionKey(range), range)
      reader.add(range, range.offset)
    }
    while (open.size > 0 && !signal.aborted) {
      for (const fetched of await reader.poll(pollMs)) {
        const range = open.get(partitionKey(fetched))
        if (range === undefined) continue
        yield fetched
        if (fetched.records.nextOffset < range.end) continue
        open.delete(partitionKey(fetched))
        reader.remove(fetched)
      }
    }
  } finally {
    signal.removeEventListener('abort', wake)
    reader.close()
  }
}
