import { leaderAndIsrType, updateMetadataType } from '@vivarium/kafka-protocol'
import type { ControlRequest } from './effects.ts'

type Of<Api> = Extract<ControlRequest, { api: Api }>
type Roles = Of<'LeaderAndIsr'>
type Metadata = Of<'UpdateMetadata'>
type Stops = Of<'StopReplica'>

/**
 * Drops queued requests that later requests supersede, so that a broker that has been unresponsive for hours
 * gets only the latest state of each partition. For each partition, at most one LeaderAndIsr entry, one
 * UpdateMetadata entry and two StopReplica entries remain. At most one full LeaderAndIsr request remains.
 */
export function condensed(requests: readonly ControlRequest[]): ControlRequest[] {
  const kept: ControlRequest[] = []
  const roles = new NewestRoles()
  const stopped = new Set<string>()
  const metadata: Metadata[] = []
  for (const request of requests.toReversed()) {
    if (request.api === 'UpdateMetadata') metadata.unshift(request)
    const left =
      request.api === 'LeaderAndIsr'
        ? roles.leftOf(request)
        : request.api === 'StopReplica'
          ? stopsLeftOf(request, stopped)
          : request
    if (left !== null) kept.unshift(left)
  }
  // Merge all metadata into the first UpdateMetadata request, because a broker must know the other brokers
  // before it is told to follow one of them.
  const whole = metadata.length > 1 ? merged(metadata) : metadata[0]
  return kept.flatMap(request => {
    if (request.api === 'LeaderAndIsr') return roles.withNews(request)
    if (request.api !== 'UpdateMetadata') return request
    return request === metadata[0] ? whole! : []
  })
}

/** Topics with the same name differ in their ids. Those from before Kafka 2.8 have none. */
function keyOf({ topicName, topicId }: { topicName: string; topicId: string }, index?: number): string {
  return `${topicId} ${topicName} ${index}`
}

/** The newest role of each partition. Processes requests from the last to the first. */
class NewestRoles {
  readonly #seen = new Set<string>()
  /** Replicas that an older request marks as new on their broker. The latest request may lack that flag. */
  readonly #new = new Set<string>()
  #isComplete = false

  leftOf(request: Roles): Roles | null {
    const { topicStates, type } = request.body
    const isFull = type === leaderAndIsrType.full
    const left = topicStates.flatMap(topic => {
      const partitionStates = topic.partitionStates.filter(({ partitionIndex, isNew }) => {
        const key = keyOf(topic, partitionIndex)
        const isReplaced = this.#isComplete || this.#seen.has(key)
        if (isReplaced && isNew) this.#new.add(key)
        this.#seen.add(key)
        return !isReplaced
      })
      return partitionStates.length > 0 ? [{ ...topic, partitionStates }] : []
    })
    if (this.#isComplete) return null
    this.#isComplete = isFull
    // The broker drops every partition that a full list omits.
    if (isFull) return request
    return left.length > 0 ? { ...request, body: { ...request.body, topicStates: left } } : null
  }

  withNews(request: Roles): Roles {
    if (this.#new.size === 0) return request
    const topicStates = request.body.topicStates.map(topic => ({
      ...topic,
      partitionStates: topic.partitionStates.map(state => ({
        ...state,
        isNew: state.isNew || this.#new.has(keyOf(topic, state.partitionIndex)),
      })),
    }))
    return { ...request, body: { ...request.body, topicStates } }
  }
}

/** A later stop supersedes an earlier one only if both delete the log, or neither does. */
function stopsLeftOf(request: Stops, seen: Set<string>): Stops | null {
  const topicStates = request.body.topicStates.flatMap(topic => {
    const partitionStates = topic.partitionStates.filter(({ partitionIndex, deletePartition }) => {
      const key = `${topic.topicName} ${partitionIndex} ${deletePartition}`
      if (seen.has(key)) return false
      seen.add(key)
      return true
    })
    return partitionStates.length > 0 ? [{ ...topic, partitionStates }] : []
  })
  return topicStates.length > 0 ? { ...request, body: { topicStates } } : null
}

/**
 * Merges UpdateMetadata requests into one request with the newest state of each partition and the newest list
 * of brokers. If a topic name was reused, the new topic is listed after the deleted topic.
 */
function merged(requests: readonly Metadata[]): Metadata {
  type Topic = Metadata['body']['topicStates'][number]
  const topics = new Map<string, { topic: Topic; states: Map<number, Topic['partitionStates'][number]> }>()
  let { type } = requests[0]!.body
  for (const { body } of requests) {
    if (body.type === updateMetadataType.full) {
      type = body.type
      topics.clear()
    }
    for (const topic of body.topicStates) {
      const key = keyOf(topic)
      const known = topics.get(key) ?? { topic, states: new Map() }
      // Move the topic to the end, so that topics are ordered by their last update. This matters if a topic
      // is deleted, a second topic with its name is created and deleted, and the first topic is then
      // undeleted. The first topic keeps its id, so it would otherwise be listed before the second deletion,
      // which would remove it from the broker's cache.
      topics.delete(key)
      topics.set(key, known)
      for (const state of topic.partitionStates) known.states.set(state.partitionIndex, state)
    }
  }
  const topicStates = [...topics.values()].map(({ topic, states }) => ({
    ...topic,
    partitionStates: [...states.values()],
  }))
  return { ...requests.at(-1)!, body: { ...requests.at(-1)!.body, type, topicStates } }
}
