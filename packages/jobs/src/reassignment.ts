import { Admin, type Cluster, type TopicPartition } from '@vivarium/kafka-client'
import { partitionMinIsr, partitionName } from '@vivarium/kafka-protocol/internal'
import type { Move, OwnThrottle } from './own-throttle.ts'
import { demandLeaders, type LedPartition, Refusal } from './refusal.ts'

/**
 * Starts reassignments, unless the cluster has changed since they were planned. If `throttle` is given, the
 * caller must remove it afterwards, even if this function rejects.
 */
export async function startReassignment(
  cluster: Cluster,
  moves: readonly Move[],
  throttle: { own: OwnThrottle; bytesPerSecond: number } | null,
): Promise<void> {
  const names = new Set(moves.map(partitionName))
  await demandIdle(cluster, partition => names.has(partitionName(partition)))
  const topics = await cluster.refresh([...new Set(moves.map(({ topic }) => topic))])
  const partitionsOf = new Map(topics.map(({ name, partitions }) => [name, partitions]))
  const changes = moves.map(move => {
    const info = partitionsOf.get(move.topic)?.[move.partition]
    if (info?.replicas.join() !== move.from.join())
      throw new Refusal(
        'conflict',
        `${partitionName(move)} has changed since it was planned. Fix: plan again`,
      )
    return { ...info, ...move, factor: move.to.length }
  })
  await demandSafe(cluster, changes)
  if (throttle !== null) {
    await throttle.own.demandNoOther()
    await throttle.own.set(moves, throttle.bytesPerSecond)
  }
  await new Admin(cluster).alterPartitionReassignments(
    moves.map(({ topic, partition, to }) => ({ topic, partition, replicas: to })),
  )
}

/** Refuses if one of the concerned partitions is being reassigned. */
export async function demandIdle(
  cluster: Cluster,
  isConcerned: (partition: TopicPartition) => boolean,
): Promise<void> {
  const running = (await new Admin(cluster).listPartitionReassignments()).find(isConcerned)
  if (running !== undefined)
    throw new Refusal(
      'conflict',
      `Partitions of ${running.topic} are being reassigned. Try again when that has ended`,
    )
}

interface Change extends LedPartition {
  /** The number of replicas afterwards. */
  readonly factor: number
}

/** Refuses changes that could lose records or stop writes. `minIsr` replaces the topics' own setting. */
export async function demandSafe(
  cluster: Cluster,
  changes: readonly Change[],
  minIsr?: number,
): Promise<void> {
  // Without a leader, no new replica can catch up, and a removed replica may be the only complete one.
  demandLeaders(changes)
  const shrinking = changes.filter(({ replicas, factor }) => factor < replicas.length)
  const topics = [...new Set(shrinking.map(({ topic }) => topic))]
  const configs = await new Admin(cluster).describeTopicConfigs(topics, ['min.insync.replicas'])
  for (const { topic, factor } of shrinking)
    demandEnoughReplicas(topic, factor, minIsr ?? partitionMinIsr(configs.get(topic)?.[0], factor))
}

export function demandEnoughReplicas(topic: string, factor: number, minIsr: number): void {
  if (factor < minIsr)
    throw new Refusal(
      'invalid',
      `Topic ${topic} needs ${minIsr} in-sync replicas for writes with acks=all. Fix: add min.insync.replicas=${factor} to its configuration`,
    )
}
