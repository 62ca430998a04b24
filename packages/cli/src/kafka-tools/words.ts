import type { Cluster, TopicPartition } from '@vivarium/kafka-client'
import { UsageError } from '../tool/options.ts'
import { ToolError } from '../tool/tool.ts'
import { byTopicAndPartition, partitionsOf } from './offsets.ts'

/** Reads `--topic`: `orders` for all partitions of a topic, `orders:0,1` for some. */
export async function namedPartitions(cluster: Cluster, words: readonly string[]): Promise<TopicPartition[]> {
  const partitions: TopicPartition[] = []
  for (const word of words) {
    const [, topic, list] = /^([^:]+)(?::(\d+(?:,\d+)*))?$/.exec(word) ?? []
    if (topic === undefined) throw new UsageError(`--topic takes topic or topic:0,1, not ${word}`)
    const all = await partitionsOf(cluster, [topic])
    const wanted = list?.split(',').map(Number) ?? all.map(({ partition }) => partition)
    for (const partition of wanted) {
      if (!all.some(known => known.partition === partition))
        throw new ToolError(`The partition "${topic}-${partition}" does not exist`)
      partitions.push({ topic, partition })
    }
  }
  return partitions.sort(byTopicAndPartition)
}
