import type { Cluster, TopicPartition } from '@vivarium/kafka-client'
import { availableOffsets, type LogBounds } from '@vivarium/kafka-client/internal'
import { partitionKey } from '@vivarium/kafka-protocol/internal'
import { readable } from '../brokers/broker-pings.ts'

/**
 * Returns each partition's earliest offset, latest offset, or offset at a timestamp, keyed by `partitionKey`.
 * The offset is infinite if no record is as recent as the timestamp. Unavailable partitions are left out, so
 * that a page can show the others.
 */
export async function offsetsByKey(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  at: 'earliest' | 'latest' | number,
  options: { isReadCommitted?: boolean } = {},
): Promise<Map<string, number>> {
  const found =
    partitions.length === 0 ? [] : (await availableOffsets(cluster, partitions, at, options)).offsets
  return new Map(
    found.map(entry => [partitionKey(entry), entry.offset < 0 ? Number.POSITIVE_INFINITY : entry.offset]),
  )
}

/** Returns the start and end offsets of the partitions that are available. */
export async function boundsOf(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  options: { isReadCommitted?: boolean } = {},
): Promise<LogBounds> {
  const led = await readable(cluster, partitions)
  const [starts, ends] = await Promise.all([
    offsetsByKey(cluster, led, 'earliest'),
    offsetsByKey(cluster, led, 'latest', options),
  ])
  return { starts, ends }
}
