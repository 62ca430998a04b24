import { ZERO_UUID } from '@vivarium/kafka-protocol'
import { RE2JS, RE2JSException } from 're2js'
import type { MetadataCache } from '../../metadata/metadata-cache.ts'
import type { TopicCatalogue } from './targets.ts'

/** Compiling a regex blocks the event loop for a time that grows with its length and repetition counts. */
const maxRegexLength = 5_000
const maxRepetitions = 1_000

/** The topics of the cluster. `isVisible` authorizes topics that the member has not subscribed to by name. */
export function topicsFor(
  metadata: MetadataCache,
  isVisible: (name: string) => boolean,
): Omit<TopicCatalogue, 'hasChanged'> {
  return {
    find: name => {
      const topic = metadata.topic(name)
      // Members identify partitions by topic id, so ignore a topic that has no id yet. Topics from before
      // Kafka 2.8 get their ids from the first controller that supports topic ids.
      if (topic === null || topic.topicId === ZERO_UUID) return null
      return { id: topic.topicId, partitionCount: topic.partitions.size }
    },
    matching: regex => {
      const pattern = RE2JS.compile(regex)
      return [...metadata.topics()].filter(name => pattern.matches(name) && isVisible(name)).sort()
    },
  }
}

/** Returns why a regex is invalid, or null. The syntax is RE2's, which matches in linear time. */
export function regexProblem(regex: string): string | null {
  if (regex.length > maxRegexLength) return `it is longer than ${maxRegexLength} characters`
  const repetitions = regex.matchAll(/\{(\d+)(?:,(\d*))?\}/g)
  if (repetitions.reduce((sum, [, min, max]) => sum + Number(max || min), 0) > maxRepetitions)
    return `it repeats more than ${maxRepetitions} times`
  try {
    RE2JS.compile(regex)
    return null
  } catch (error) {
    if (error instanceof RE2JSException) return error.message
    throw error
  }
}
