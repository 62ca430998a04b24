// Reads the offsets for a cut from the leaders, and checks in ZooKeeper that those brokers still lead.
import { paths, readPartitionState } from '@vivarium/broker/metadata'
import { type Cluster, KafkaError, type TopicInfo, type TopicPartition } from '@vivarium/kafka-client'
import { checked } from '@vivarium/kafka-client/internal'
import { listOffsets } from '@vivarium/kafka-protocol'
import { byTopic, partitionName } from '@vivarium/kafka-protocol/internal'
import type { Connections } from '../connections.ts'
import { inParallel } from '../parallel.ts'
import { ifMissing } from '../znodes/paths.ts'

const specialTimestamps = { latest: -1, earliest: -2 }
export const concurrentReads = 256
/** The retries are few and quick, because transaction commits may be paused meanwhile. */
const maxRounds = 10
const retryBackoffMs = 20

type End = keyof typeof specialTimestamps

export interface Leadership extends TopicPartition {
  readonly leader: number
  readonly leaderEpoch: number
}

export interface LeaderOffset extends Leadership {
  readonly offset: number
}

export const unsettled = (problem: string) =>
  new KafkaError(`Cannot take a consistent cut: ${problem}`, { isRetriable: true })

export const changingLeader = (partition: TopicPartition) =>
  unsettled(`the leader of ${partitionName(partition)} is changing`)

export function leadershipsOf(topics: readonly TopicInfo[]): Leadership[] {
  return topics.flatMap(({ name: topic, partitions }) =>
    partitions.map(({ leader, leaderEpoch }, partition) => ({ topic, partition, leader, leaderEpoch })),
  )
}

/** Reads the offsets in one round trip. The caller must check afterwards that no leader has changed. */
export async function readOnce(
  { cluster }: Connections,
  wanted: readonly Leadership[],
  at: End,
): Promise<LeaderOffset[]> {
  const answers = await askLeaders(cluster, wanted, at)
  return wanted.map(leadership => offsetIn(answers, leadership))
}

/** Reads the offsets, and asks again for each partition whose leader has changed meanwhile. */
export async function readFollowingLeaders(
  connections: Connections,
  wanted: readonly Leadership[],
  at: End,
): Promise<LeaderOffset[]> {
  const { cluster } = connections
  const offsets: LeaderOffset[] = []
  for (let round = 1, pending = wanted; pending.length > 0; round++) {
    if (round > 1) await cluster.pause(retryBackoffMs)
    const answers = await askLeaders(cluster, pending, at)
    const changed = await changedLeaders(connections, pending)
    const isLast = round === maxRounds
    const again: Leadership[] = []
    for (const leadership of pending) {
      const successor = changed.get(leadership)
      if (successor !== undefined) again.push(successor)
      // A new leader may not have learned of its role yet.
      else if (answers.get(partitionName(leadership))?.errorCode && !isLast) again.push(leadership)
      else offsets.push(offsetIn(answers, leadership))
    }
    if (isLast && again.length > 0) throw changingLeader(again[0]!)
    pending = again
  }
  return offsets
}

/** Maps each leadership that has ended, according to ZooKeeper, to the current leadership of its partition. */
export function changedLeaders(
  { zk, chroot }: Connections,
  known: readonly Leadership[],
): Promise<Map<Leadership, Leadership>> {
  return zk.retry(async () => {
    const changed = new Map<Leadership, Leadership>()
    const check = async (leadership: Leadership) => {
      const { topic, partition } = leadership
      const znode = await zk.getData(chroot + paths.partitionState(topic, partition)).catch(ifMissing)
      if (znode === null) throw changingLeader(leadership)
      const { leader, leaderEpoch } = readPartitionState(topic, partition, znode.data)
      if (leaderEpoch !== leadership.leaderEpoch)
        changed.set(leadership, { topic, partition, leader, leaderEpoch })
    }
    await zk.sync()
    await inParallel(known, check, concurrentReads)
    return changed
  })
}

type Answers = Map<string, { errorCode: number; offset: number }>

async function askLeaders(cluster: Cluster, wanted: readonly Leadership[], at: End): Promise<Answers> {
  const leaderless = wanted.find(({ leader }) => leader < 0)
  if (leaderless !== undefined)
    throw unsettled(
      `${partitionName(leaderless)} has no leader. Fix: start one of its replicas, or back up with --exclude-topic ${leaderless.topic}`,
    )
  const answers: Answers = new Map()
  const ask = async ([leader, led]: [number, Leadership[]]) => {
    const topics = byTopic('name', led, ({ partition, leaderEpoch }) => ({
      partitionIndex: partition,
      currentLeaderEpoch: leaderEpoch,
      timestamp: specialTimestamps[at],
    }))
    const answer = await cluster.broker(leader, listOffsets, { replicaId: -1, topics })
    for (const { name, partitions } of answer.topics)
      for (const partition of partitions) answers.set(`${name}-${partition.partitionIndex}`, partition)
  }
  await Promise.all([...Map.groupBy(wanted, ({ leader }) => leader)].map(ask))
  return answers
}

function offsetIn(answers: Answers, leadership: Leadership): LeaderOffset {
  const name = partitionName(leadership)
  return { ...leadership, offset: checked(answers.get(name)!, `Reading the offsets of ${name}`).offset }
}
