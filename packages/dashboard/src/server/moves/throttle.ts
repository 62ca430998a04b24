import { Admin, type Cluster, type ConfigResource } from '@vivarium/kafka-client'

/** Bytes/s that a broker sends to, and takes from, other replicas of the partitions below. */
const rates = ['leader.replication.throttled.rate', 'follower.replication.throttled.rate'] as const
/** Replicas of a topic to which the rates apply, as `partition:broker`. */
const throttled = [
  'leader.replication.throttled.replicas',
  'follower.replication.throttled.replicas',
] as const

/** Partitions often move because a broker is slow. Waiting for it once for each topic would take too long. */
const withoutWaiting = { awaitsBrokers: false }

interface Copy {
  topic: string
  partition: number
  from: readonly number[]
  to: readonly number[]
}

/** Throttles the replication that reassignments cause. Other replicas stay as fast as before. */
export async function throttleMoves(
  cluster: Cluster,
  moves: readonly Copy[],
  bytesPerSecond: number,
): Promise<void> {
  for (const [name, list] of Map.groupBy(moves, ({ topic }) => topic)) {
    const pairs = (brokersOf: (move: Copy) => readonly number[]) =>
      list.flatMap(move => brokersOf(move).map(id => `${move.partition}:${id}`)).join()
    await new Admin(cluster).alterConfigs(
      { type: 'topic', name },
      {
        [throttled[0]]: pairs(({ from }) => from),
        [throttled[1]]: pairs(({ from, to }) => to.filter(id => !from.includes(id))),
      },
      withoutWaiting,
    )
  }
  await setLimit(cluster, bytesPerSecond)
}

async function setLimit(cluster: Cluster, bytesPerSecond: number): Promise<void> {
  const value = String(bytesPerSecond)
  for (const owner of brokersOf(cluster))
    await new Admin(cluster).alterConfigs(owner, { [rates[0]]: value, [rates[1]]: value })
}

/** The lowest throttle of any broker; null if there is none. */
export async function currentThrottle(cluster: Cluster): Promise<number | null> {
  const found = await Promise.all(brokersOf(cluster).map(owner => ownConfigs(cluster, owner, rates)))
  const limits = found.flatMap(configs => configs.map(({ value }) => Number(value)))
  return limits.length === 0 ? null : Math.min(...limits)
}

/** Removes the throttle from brokers and topics. */
export async function clearThrottle(cluster: Cluster): Promise<void> {
  for (const owner of brokersOf(cluster)) await clear(cluster, owner, rates)
  const topics = (await cluster.refresh(null)).map(({ name }) => name)
  for (const [name, configs] of await new Admin(cluster).describeTopicConfigs(topics, throttled))
    if (configs.some(({ value }) => value)) await clear(cluster, { type: 'topic', name }, throttled)
}

async function clear(cluster: Cluster, owner: ConfigResource, names: readonly string[]): Promise<void> {
  const present = await ownConfigs(cluster, owner, names)
  await new Admin(cluster).alterConfigs(
    owner,
    Object.fromEntries(present.map(({ name }) => [name, null])),
    withoutWaiting,
  )
}

async function ownConfigs(cluster: Cluster, owner: ConfigResource, names: readonly string[]) {
  return (await new Admin(cluster).describeConfigs(owner, names)).filter(({ isOwn }) => isOwn)
}

function brokersOf(cluster: Cluster): ConfigResource[] {
  return [...cluster.brokers.keys()].map(id => ({ type: 'broker', name: String(id) }))
}
