import { ZERO_UUID } from '@vivarium/kafka-protocol'
import { getOrInsert } from '@vivarium/platform/internal/base'
import type { Partition } from './partition.ts'

/** Groups a list for a request: one entry for each topic, in the order in which they first appear. */
export function byTopicId<T, R>(
  list: readonly T[],
  partitionOf: (element: T) => Partition,
  itemOf: (element: T) => R,
): { topic: string; topicId: string; partitions: R[] }[] {
  const topics = new Map<string, { topic: string; topicId: string; partitions: R[] }>()
  for (const element of list) {
    const { topic, log } = partitionOf(element)
    const topicId = log.topicId ?? ZERO_UUID
    const key = log.topicId ?? topic
    const group = getOrInsert(topics, key, () => ({ topic, topicId, partitions: [] }))
    group.partitions.push(itemOf(element))
  }
  return [...topics.values()]
}
