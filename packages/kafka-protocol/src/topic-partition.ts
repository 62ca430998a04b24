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

/** Nests partitions in their topics, as requests do. `field` holds the topic. By default, an entry is the partition's index. */
export function byTopic<Field extends string, Item extends TopicPartition, Entry = number>(
  field: Field,
  items: Iterable<Item>,
  entryOf: (item: Item) => Entry = item => item.partition as Entry,
): (Record<Field, string> & { partitions: NoInfer<Entry>[] })[] {
  const topics = Map.groupBy(items, ({ topic }) => topic)
  return Array.from(topics, ([topic, list]) => ({ [field]: topic, partitions: list.map(entryOf) }) as never)
}
