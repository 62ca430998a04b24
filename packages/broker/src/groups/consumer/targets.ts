import { nextCount } from '@vivarium/platform/internal/base'
import { assignors, type Partitions } from './assignors.ts'
import type { ConsumerGroup, ConsumerMember, Topic } from './group-state.ts'

const none: Partitions = new Set()

/** The topics that a member is authorized to see. */
export interface TopicCatalogue {
  /** Whether topics may have changed since the last heartbeat in the group. */
  readonly hasChanged: boolean
  /** Returns null if there is no topic of this name. */
  find(name: string): Topic | null
  /** Names of the topics that match a valid regular expression. */
  matching(regex: string): readonly string[]
}

/** The partitions of topics that exist. */
export function partitionsNamed(
  topics: readonly { topic: string; partitions: readonly number[] }[],
  find: TopicCatalogue['find'],
): Partitions {
  return new Set(
    topics.flatMap(({ topic, partitions }) => {
      const id = find(topic)?.id
      return id === undefined ? [] : partitions.map(partition => `${id} ${partition}`)
    }),
  )
}

/** The names of a member's subscribed topics. */
export function topicNamesOf(
  { regexes }: ConsumerGroup,
  { topicNames, topicRegex }: ConsumerMember,
): string[] {
  return topicRegex === null ? [...topicNames] : [...topicNames, ...(regexes.get(topicRegex) ?? [])]
}

/**
 * Refreshes the metadata of the subscribed topics. If that metadata has changed, the group needs a new target
 * assignment.
 */
export function withTopics(group: ConsumerGroup, catalogue: TopicCatalogue): ConsumerGroup {
  const regexes = regexesOf(group, catalogue)
  const next = areSame(regexes, group.regexes, isSame) ? group : { ...group, regexes }
  const topics = new Map<string, Topic>()
  for (const member of next.members.values())
    for (const name of topicNamesOf(next, member)) {
      const topic = topics.has(name) ? null : catalogue.find(name)
      if (topic !== null) topics.set(name, topic)
    }
  if (areSame(topics, next.topics, isSameTopic)) return next
  return { ...next, epoch: nextCount(next.epoch), topics }
}

function regexesOf(
  { members, regexes }: ConsumerGroup,
  catalogue: TopicCatalogue,
): Map<string, readonly string[]> {
  const found = new Map<string, readonly string[]>()
  for (const { topicRegex } of members.values()) {
    if (topicRegex === null || found.has(topicRegex)) continue
    const known = catalogue.hasChanged ? undefined : regexes.get(topicRegex)
    found.set(topicRegex, known ?? catalogue.matching(topicRegex))
  }
  return found
}

/**
 * Computes the target assignment with the assignor that most members prefer. The first assignor in `allowed`
 * is the default.
 */
export function withTargets(group: ConsumerGroup, allowed: readonly string[]): ConsumerGroup {
  const subscribers = Array.from(group.members.values(), member => ({
    id: member.id,
    instanceId: member.instanceId,
    topicIds: new Set(topicNamesOf(group, member).flatMap(name => group.topics.get(name)?.id ?? [])),
    target: group.targets.get(member.id) ?? none,
  }))
  const partitionCounts = new Map(
    Array.from(group.topics.values(), ({ id, partitionCount }): [string, number] => [id, partitionCount]),
  )
  const targets = assignors[preferredAssignor(group, allowed)]!(subscribers, partitionCounts)
  return { ...group, targets, targetEpoch: group.epoch }
}

/** The assignor that most members prefer. */
export function preferredAssignor({ members }: ConsumerGroup, allowed: readonly string[]): string {
  const votes = new Map(allowed.map((name): [string, number] => [name, 0]))
  for (const { assignor } of members.values())
    if (assignor !== null && votes.has(assignor)) votes.set(assignor, votes.get(assignor)! + 1)
  return [...votes].reduce((best, vote) => (vote[1] > best[1] ? vote : best))[0]
}

export function isSame(a: readonly string[], b: readonly string[]): boolean {
  return a === b || (a.length === b.length && new Set(a).isSubsetOf(new Set(b)))
}

function isSameTopic(a: Topic, b: Topic): boolean {
  return a.id === b.id && a.partitionCount === b.partitionCount
}

function areSame<T>(
  a: ReadonlyMap<string, T>,
  b: ReadonlyMap<string, T>,
  isEqual: (a: T, b: T) => boolean,
): boolean {
  if (a.size !== b.size) return false
  for (const [name, value] of a) {
    const other = b.get(name)
    if (other === undefined || !isEqual(value, other)) return false
  }
  return true
}
