export interface TopicPartition {
  topic: string
  partition: number
}

/** The key of a partition in maps. */
export function partitionKey({ topic, partition }: TopicPartition): string {
  return `${topic} ${partition}`
}

/** The name of a partition in messages: `orders-0`. */
export function partitionName({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`
}

/**
 * Groups partitions by topic, in the shape that Kafka requests use. `field` is the name of the property that
 * holds the topic. `entryOf` builds the entry for each partition, which by default is the partition index.
 */
export function byTopic<Field extends string, Item extends TopicPartition, Entry = number>(
  field: Field,
  items: Iterable<Item>,
  entryOf: (item: Item) => Entry = item => item.partition as Entry,
): (Record<Field, string> & { partitions: NoInfer<Entry>[] })[] {
  const topics = Map.groupBy(items, ({ topic }) => topic)
  return Array.from(topics, ([topic, list]) => ({ [field]: topic, partitions: list.map(entryOf) }) as never)
}
