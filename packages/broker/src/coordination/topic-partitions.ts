import { byTopic, partitionKey, type TopicPartition } from '@vivarium/kafka-protocol/internal'

export { partitionKey, type TopicPartition }

export function splitPartition(key: string): TopicPartition {
  const blank = key.lastIndexOf(' ')
  return { topic: key.slice(0, blank), partition: Number(key.slice(blank + 1)) }
}

/** Groups `topic partition` keys for a message. */
export function topicsOf(keys: Iterable<string>): { name: string; partitions: number[] }[] {
  return byTopic('name', Array.from(keys, splitPartition))
}
