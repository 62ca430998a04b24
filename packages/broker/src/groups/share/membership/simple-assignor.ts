import type { Partitions } from '../../consumer/assignors.ts'

/** A member as the assignor sees it. */
export interface ShareSubscriber {
  readonly id: string
  /** Ids of its subscribed topics. */
  readonly topicIds: ReadonlySet<string>
  /** Its partitions in the previous target assignment. */
  readonly target: Partitions
}

/**
 * Divides partitions evenly among members, so that every partition has at least one member and every member
 * has at least one partition. Members keep their current partitions, unless they have more than their share.
 *
 *     2 partitions, 3 members:  a 0   b 1   c 0        3 partitions, 2 members:  a 0, 1   b 2
 */
export function sharedTargets(
  members: readonly ShareSubscriber[],
  partitions: Partitions,
): ReadonlyMap<string, Partitions> {
  const byTopic = Map.groupBy(partitions, topicOf)
  const subscribers = new Map<string, ShareSubscriber[]>()
  for (const topicId of byTopic.keys())
    subscribers.set(
      topicId,
      members.filter(({ topicIds }) => topicIds.has(topicId)),
    )
  const owned = new Map(members.map(({ id }): [string, Set<string>] => [id, new Set()]))
  const readerCounts = new Map(Array.from(partitions, partition => [partition, 0] as [string, number]))
  const give = (id: string, partition: string) => {
    owned.get(id)!.add(partition)
    readerCounts.set(partition, readerCounts.get(partition)! + 1)
  }
  for (const { id, topicIds, target } of members) {
    let share = 0
    for (const [topicId, ofTopic] of byTopic)
      if (topicIds.has(topicId)) share += ofTopic.length / subscribers.get(topicId)!.length
    for (const partition of target) {
      const topicId = topicOf(partition)
      if (owned.get(id)!.size >= Math.max(1, Math.ceil(share))) break
      if (!partitions.has(partition) || !topicIds.has(topicId)) continue
      const maxReaders = Math.ceil(subscribers.get(topicId)!.length / byTopic.get(topicId)!.length)
      if (readerCounts.get(partition)! < maxReaders) give(id, partition)
    }
  }
  for (const [partition, count] of readerCounts) {
    if (count > 0) continue
    const reader = minBy(subscribers.get(topicOf(partition))!, ({ id }) => owned.get(id)!.size)
    if (reader !== null) give(reader.id, partition)
  }
  for (const { id, topicIds } of members) {
    if (owned.get(id)!.size > 0) continue
    const readable = [...topicIds].flatMap(topicId => byTopic.get(topicId) ?? [])
    const partition = minBy(readable, candidate => readerCounts.get(candidate)!)
    if (partition !== null) give(id, partition)
  }
  return owned
}

function topicOf(partition: string): string {
  return partition.slice(0, partition.lastIndexOf(' '))
}

function minBy<T>(items: readonly T[], sizeOf: (item: T) => number): T | null {
  return items.reduce<T | null>(
    (best, item) => (best === null || sizeOf(item) < sizeOf(best) ? item : best),
    null,
  )
}
