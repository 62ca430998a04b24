import type { Cluster, TopicPartition } from '@vivarium/kafka-client'
import { offsetsOf } from '@vivarium/kafka-client/internal'
import { partitionKey } from '@vivarium/kafka-protocol/internal'

/**
 * Returns each partition's earliest offset, latest offset, or offset at a timestamp, keyed by `partitionKey`.
 */
export async function offsetsByKey(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  at: 'earliest' | 'latest' | number,
): Promise<Map<string, number>> {
  const found = partitions.length === 0 ? [] : await offsetsOf(cluster, partitions, at)
  return new Map(found.map(position => [partitionKey(position), position.offset]))
}
