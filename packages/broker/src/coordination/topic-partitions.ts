export interface TopicPartition {
  readonly topic: string
  readonly partition: number
}

/** The map key for a partition. */
export function partitionKey({ topic, partition }: TopicPartition): string {
  return `${topic} ${partition}`
}

export function splitPartition(key: string): TopicPartition {
  const blank = key.lastIndexOf(' ')
  return { topic: key.slice(0, blank), partition: Number(key.slice(blank + 1)) }
}

/** Groups `topic partition` keys for a message. */
export function topicsOf(keys: Iterable<string>): { name: string; partitions: number[] }[] {
  const topics = Map.groupBy(Array.from(keys, splitPartition), ({ topic }) => topic)
  return Array.from(topics, ([name, list]) => ({ name, partitions: list.map(({ partition }) => partition) }))
}
