import type { Cluster } from '@vivarium/kafka-client'
import { changeConfigs, ownConfigs } from './config-changes.ts'
import type { Placement } from './plan.ts'

/** Broker throttles in bytes per second: as leader, as follower, and for moves between log directories. */
const interBrokerKeys = ['leader.replication.throttled.rate', 'follower.replication.throttled.rate'] as const
const directoryKey = 'replica.alter.log.dirs.io.max.bytes.per.second'
/** A topic's throttled replicas, as `partition:broker` pairs. */
const topicKeys = [
  'leader.replication.throttled.replicas',
  'follower.replication.throttled.replicas',
] as const

/** A partition before and during its reassignment. */
export interface Move extends Placement {
  before: readonly number[]
}

/** Throttles a reassignment: the new replicas fetch from those that existed before. */
export async function throttleReplication(
  cluster: Cluster,
  moves: readonly Move[],
  bytesPerSecond: number,
): Promise<void> {
  for (const [topic, list] of Map.groupBy(moves, move => move.topic)) {
    const pairs = (brokersOf: (move: Move) => readonly number[]) =>
      list.flatMap(move => brokersOf(move).map(broker => `${move.partition}:${broker}`)).join(',')
    const leaders = pairs(({ before }) => before)
    const followers = pairs(({ before, replicas }) => replicas.filter(id => !before.includes(id)))
    await changeConfigs(
      cluster,
      { type: 'topic', name: topic },
      {
        ...(leaders !== '' && { [topicKeys[0]]: leaders }),
        ...(followers !== '' && { [topicKeys[1]]: followers }),
      },
    )
  }
  const brokers = new Set(moves.flatMap(({ before, replicas }) => [...before, ...replicas]))
  await limit(cluster, brokers, interBrokerKeys, bytesPerSecond)
}

export async function throttleDirectories(
  cluster: Cluster,
  brokers: Iterable<number>,
  bytesPerSecond: number,
): Promise<void> {
  await limit(cluster, brokers, [directoryKey], bytesPerSecond)
}

async function limit(
  cluster: Cluster,
  brokers: Iterable<number>,
  keys: readonly string[],
  bytesPerSecond: number,
): Promise<void> {
  const changes = Object.fromEntries(keys.map(key => [key, String(bytesPerSecond)]))
  for (const id of brokers) await changeConfigs(cluster, { type: 'broker', name: String(id) }, changes)
}

/** Removes the throttles from all live brokers. */
export async function clearBrokerThrottles(cluster: Cluster, brokers: readonly number[]): Promise<void> {
  for (const id of brokers)
    await clear(cluster, { type: 'broker', name: String(id) }, [...interBrokerKeys, directoryKey])
}

export async function clearTopicThrottles(cluster: Cluster, topics: readonly string[]): Promise<void> {
  for (const name of topics) await clear(cluster, { type: 'topic', name }, topicKeys)
}

async function clear(
  cluster: Cluster,
  owner: { type: 'topic' | 'broker'; name: string },
  keys: readonly string[],
): Promise<void> {
  const present = await ownConfigs(cluster, owner, keys)
  if (present === null || present.size === 0) return
  await changeConfigs(cluster, owner, Object.fromEntries([...present.keys()].map(key => [key, null])))
}
