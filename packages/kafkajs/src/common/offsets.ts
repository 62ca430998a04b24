import { Admin, type Cluster, type PartitionOffset, type TopicPartition } from '@vivarium/kafka-client'
import { partitionKey } from '@vivarium/kafka-client/internal'

/**
 * Looks up an offset in each partition, and returns the results in the order of `partitions`. If a partition
 * has no record at or after the timestamp, its end offset is returned.
 */
export async function offsetsAt(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  at: 'earliest' | 'latest' | number,
  isReadCommitted = true,
): Promise<PartitionOffset[]> {
  const admin = new Admin(cluster)
  // The ends come first: a record that arrives between the two requests must not be skipped.
  const ends =
    typeof at === 'number' ? await admin.listOffsets(partitions, 'latest', { isReadCommitted }) : []
  const found = await admin.listOffsets(partitions, at, { isReadCommitted })
  const byKey = new Map([...ends, ...found].map(offset => [partitionKey(offset), offset]))
  return partitions.map(partition => byKey.get(partitionKey(partition))!)
}
