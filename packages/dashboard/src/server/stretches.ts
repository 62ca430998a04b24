import type { Cluster, PartitionOffset } from '@vivarium/kafka-client'
import { type Fetched, PartitionReader } from '@vivarium/kafka-client/internal'

const pollMs = 1_000

/** A part of a partition, from `offset` up to `end`, exclusive. */
export interface Stretch extends PartitionOffset {
  end: number
}

/** Reads each stretch to its end. The last records of a stretch may lie behind it. */
export async function* readStretches(
  cluster: Cluster,
  stretches: readonly Stretch[],
  signal: AbortSignal,
  { isReadCommitted = false } = {},
): AsyncGenerator<Fetched> {
  const reader = new PartitionReader(cluster, { outOfRange: 'earliest', isReadCommitted })
  const wake = () => reader.wake()
  signal.addEventListener('abort', wake)
  try {
    const open = new Map<string, Stretch>()
    for (const stretch of stretches.filter(({ offset, end }) => offset < end)) {
      open.set(nameOf(stretch), stretch)
      reader.add(stretch, stretch.offset)
    }
    while (open.size > 0 && !signal.aborted) {
      for (const fetched of await reader.poll(pollMs)) {
        const stretch = open.get(nameOf(fetched))
        if (stretch === undefined) continue
        yield fetched
        if (fetched.records.nextOffset < stretch.end) continue
        open.delete(nameOf(fetched))
        reader.remove(fetched)
      }
    }
  } finally {
    signal.removeEventListener('abort', wake)
    reader.close()
  }
}

function nameOf({ topic, partition }: { topic: string; partition: number }): string {
  return `${topic} ${partition}`
}
