import { Admin, type Cluster, type GroupInfo, KafkaError, type TopicPartition } from '@vivarium/kafka-client'
import {
  decodeSubscription,
  type GroupPosition,
  offsetsOf,
  queueProgress,
} from '@vivarium/kafka-client/internal'
import { partitionKey } from '@vivarium/kafka-protocol/internal'
import { reportIfBug } from '@vivarium/platform/internal/base'
import { isReplayGroup } from '../../replay-groups.ts'
import { nullIfUnavailable } from './broker-clients.ts'

export interface GroupOffsets extends Pick<GroupInfo, 'groupId' | 'type' | 'state' | 'members'> {
  /** The assignor. Missing for a group without members. */
  protocol?: string
  committed: readonly GroupPosition[]
}

const concurrency = 32
/** Deadline for one scrape. Groups that were not reached come first in the next one. */
const deadlineMs = 15_000
/** Evaluating more groups at once would delay the monitor's probes, and overflow the publisher's buffer. */
const maxGroupsPerScrape = 10_000

/**
 * Reads the members and committed offsets of all groups whose coordinators respond. `known` lists the groups
 * from earlier scrapes. A known group counts as deleted only if its coordinator says so, because ListGroups
 * omits the groups of a broker that is down.
 *
 * The caller keeps `tried` between scrapes. Each attempt moves a group to its end, so that groups that cannot
 * be sampled, such as those of an offline partition, do not keep the others from their turn.
 */
export async function readGroups(
  cluster: Cluster,
  known: readonly string[],
  tried: Set<string>,
): Promise<{ groups: GroupOffsets[]; deleted: string[]; hasFailed: boolean }> {
  const admin = new Admin(cluster)
  const listed = new Map(
    (await admin.listGroups({ mayBePartial: true }))
      .filter(({ groupId }) => !isReplayGroup(groupId))
      .map(group => [group.groupId, group]),
  )
  const groups: GroupOffsets[] = []
  const deleted: string[] = []
  let hasFailed = false
  const read = async (groupId: string) => {
    const entry = listed.get(groupId)
    // A group that ListGroups did not return probably has a coordinator that is down. Once a request has
    // failed, skip the remaining unlisted groups.
    if (entry === undefined && hasFailed) return
    const group =
      entry?.state === 'Empty'
        ? { ...entry, members: [] }
        : (await admin.describeConsumerGroups([groupId]))[0]!
    if (group.state === 'Dead') return void deleted.push(groupId)
    const committed = await (group.type === 'share'
      ? queueProgress(cluster, groupId)
      : admin.listConsumerGroupOffsets(groupId))
    groups.push({ ...group, committed })
  }
  const work = async (waiting: Iterable<string>, untilMs: number) => {
    for (const groupId of waiting) {
      if (cluster.clock.monotonicMs() > untilMs) return
      tried.delete(groupId)
      tried.add(groupId)
      try {
        await read(groupId)
      } catch (error) {
        // Its coordinator is changing. The group keeps its last sample until the next scrape.
        if (!(error instanceof KafkaError)) throw error
        hasFailed = true
      }
    }
  }
  const readAll = (groupIds: readonly string[]) => {
    const waiting = groupIds.slice(0, maxGroupsPerScrape).values()
    const untilMs = cluster.clock.monotonicMs() + deadlineMs
    return Promise.all(Array.from({ length: concurrency }, () => work(waiting, untilMs)))
  }
  for (const id of tried) if (!listed.has(id)) tried.delete(id)
  await readAll([...listed.keys().filter(id => !tried.has(id)), ...tried])
  // The unlisted groups have limits of their own, or a large cluster would never reach its deleted groups.
  await readAll(known.filter(id => !listed.has(id)))
  return { groups, deleted, hasFailed }
}

/**
 * The topics that the members subscribe to; null if that is not known, as during a rebalance or without
 * members.
 */
export function subscribedTopics({ state, members }: GroupOffsets): Set<string> | null {
  if (state !== 'Stable' || members.every(({ partitions }) => partitions.length === 0)) return null
  try {
    // Include assigned topics, because topics subscribed to by regular expression may appear only in the
    // assignment.
    return new Set(
      members.flatMap(({ metadata, partitions }) => [
        ...decodeSubscription(metadata).topics,
        ...partitions.map(({ topic }) => topic),
      ]),
    )
  } catch (error) {
    reportIfBug(error)
    // The members use a custom metadata format, so their subscription is unknown.
    return null
  }
}

/** Offsets by `partitionKey`. Omits the partitions whose leaders do not respond. */
export async function readOffsets(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  at: 'earliest' | 'latest' | number,
  isReadCommitted = false,
): Promise<Map<string, number>> {
  const byLeader = Map.groupBy(partitions, ({ topic, partition }) => cluster.leaderOf(topic, partition))
  byLeader.delete(null)
  const answers = await Promise.all(
    byLeader.values().map(led => offsetsOf(cluster, led, at, isReadCommitted).catch(nullIfUnavailable)),
  )
  return new Map(
    answers.flatMap(found => found ?? []).map(position => [partitionKey(position), position.offset]),
  )
}
