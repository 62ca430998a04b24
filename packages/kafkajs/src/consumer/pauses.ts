import type { TopicPartition } from '@vivarium/kafka-client'
import { checkTopic, need, partitionOf } from '../common/checks.ts'
import type { PausedTopic } from '../types/helpers.ts'

export function checkPausedTopics(topics: readonly PausedTopic[]): void {
  for (const entry of topics) {
    checkTopic(entry?.topic)
    const { partitions = [] } = entry
    need(
      Array.isArray(partitions) && partitions.every(partition => /^\d+$/.test(`${partition}`)),
      `Array of valid partitions required to pause or resume specific partitions instead of ${partitions}`,
    )
  }
}

/** The partitions that the program has paused, whether or not they are assigned now. */
export class Pauses {
  readonly #topics = new Map<string, { isWhole: boolean; exceptions: Set<number> }>()

  set(topics: readonly PausedTopic[], isPaused: boolean): void {
    for (const { topic, partitions } of topics) {
      const known = partitions === undefined ? undefined : this.#topics.get(topic)
      const entry = known ?? { isWhole: partitions === undefined && isPaused, exceptions: new Set<number>() }
      this.#topics.set(topic, entry)
      for (const partition of partitions ?? [])
        if (isPaused === entry.isWhole) entry.exceptions.delete(partitionOf(partition))
        else entry.exceptions.add(partitionOf(partition))
    }
  }

  has({ topic, partition }: TopicPartition): boolean {
    const entry = this.#topics.get(topic)
    return entry !== undefined && entry.isWhole !== entry.exceptions.has(partition)
  }
}
