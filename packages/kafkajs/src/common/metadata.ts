import {
  type Cluster,
  errorCodes,
  type PartitionOffset,
  type TopicInfo,
  type TopicPartition,
} from '@vivarium/kafka-client'
import { byTopic } from '@vivarium/kafka-client/internal'
import type { Offsets, PartitionMetadata, TopicOffsets } from '../types/records.ts'
import { offsetOf, partitionOf } from './checks.ts'

export function partitionMetadataOf(topic: TopicInfo | undefined): PartitionMetadata[] {
  return (topic?.partitions ?? []).map(({ leader, replicas, isr }, partitionId) => ({
    partitionErrorCode: leader < 0 ? errorCodes.LEADER_NOT_AVAILABLE : errorCodes.NONE,
    partitionId,
    leader,
    replicas: [...replicas],
    isr: [...isr],
  }))
}

/**
 * Converts offsets to the form in which the kafkajs consumer reports them. The partition is a string,
 * although the kafkajs types declare a number.
 */
export function topicOffsetsOf(offsets: readonly PartitionOffset[]): TopicOffsets[] {
  return byTopic('topic', offsets, ({ partition, offset }) => ({
    partition: `${partition}` as unknown as number,
    offset: `${offset}`,
  }))
}

export function parseOffsets({ topics }: Offsets): PartitionOffset[] {
  return topics.flatMap(({ topic, partitions }) =>
    partitions.map(({ partition, offset }) => ({
      topic,
      partition: partitionOf(partition),
      offset: offsetOf(offset),
    })),
  )
}

/** The partitions that a topic has now, which may be more than the client last saw. */
export async function currentPartitionsOf(cluster: Cluster, topic: string): Promise<TopicPartition[]> {
  const [found = await cluster.topic(topic)] = await cluster.refresh([topic])
  return found.partitions.map((_, partition) => ({ topic, partition }))
}
