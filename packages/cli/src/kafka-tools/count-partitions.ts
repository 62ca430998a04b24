import type { Cluster } from '@vivarium/kafka-client'
import { errorCode, metadata } from '@vivarium/kafka-protocol'
import { ToolError } from '../tool/tool.ts'

/**
 * Returns the number of partitions of a topic. As in Apache's tools, the metadata request allows the brokers
 * to auto-create the topic.
 */
export async function countPartitions(cluster: Cluster, topic: string): Promise<number> {
  const known = (await cluster.refresh([topic]))[0]
  if (known !== undefined) return known.partitions.length
  const { topics } = await cluster.any(metadata, { topics: [{ name: topic }], allowAutoTopicCreation: true })
  const code = topics[0]?.errorCode ?? errorCode.UNKNOWN_TOPIC_OR_PARTITION
  if (code === errorCode.INVALID_TOPIC_EXCEPTION)
    throw new ToolError(`${topic} is not a valid name for a topic.`)
  return cluster.retry(async () => (await cluster.topic(topic)).partitions.length)
}
