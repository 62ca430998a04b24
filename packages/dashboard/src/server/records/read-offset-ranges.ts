import type { Cluster, PartitionOffset } from '@vivarium/kafka-client'
import { PartitionReader, type RecordCursor } from '@vivarium/kafka-client/internal'
import { partitionKey } from '@vivarium/kafka-protocol/internal'

const pollMs = 1_000
const findAddedEveryMs = 2_000

/** A part of a partition, from `offset` up to `end`, exclusive. */
export interface OffsetRange extends PartitionOffset {
  end: number
}

interface Options {
  isReadCommitted?: boolean
  /** Called regularly, in the background. The ranges that it returns are read too. */
  findAdded?: (() => Promise<OffsetRange[]>) | undefined
}

/**
 * Reads the records in each offset range. The last fetch of a range may include records beyond the range's
 * end.
 */
export async function* readOffsetRanges(
  cluster: Cluster,
  ranges: readonly OffsetRange[],
  signal: AbortSignal,
  { isReadCommitted = false, findAdded }: Options = {},
): AsyncGenerator<{ range: OffsetRange; records: RecordCursor }> {
  const reader = new PartitionReader(cluster, { outOfRange: 'earliest', isReadCommitted })
  const wake = () => reader.wake()
  signal.addEventListener('abort', wake)
  try {
    const open = new Map<string, OffsetRange>()
    const waiting = [...ranges]
    const failures: unknown[] = []
    let findAtMs = performance.now() + findAddedEveryMs
    while (!signal.aborted) {
      if (failures.length > 0) throw failures[0]
      for (const range of waiting.splice(0).filter(({ offset, end }) => offset < end)) {
        open.set(partitionKey(range), range)
        reader.add(range, range.offset)
      }
      if (open.size === 0) return
      if (findAdded !== undefined && performance.now() >= findAtMs) {
        findAtMs = Number.POSITIVE_INFINITY
        findAdded().then(
          added => {
            waiting.push(...added)
            findAtMs = performance.now() + findAddedEveryMs
          },
          error => failures.push(error),
        )
      }
      for (const fetched of await reader.poll(pollMs)) {
        const range = open.get(partitionKey(fetched))
        if (range === undefined) continue
        yield { range, records: fetched.records }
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
