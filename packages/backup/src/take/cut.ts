/**
 * Takes a cut: an end offset for every partition, such that the records before these offsets are consistent.
 *
 * - Each transaction has all its commit markers before the cut, or none. To ensure this, the transaction
 *   coordinators hold back new commits while the end offsets are read. The pause has a timeout, so that a
 *   backup that crashes cannot block commits.
 * - No committed offset lies beyond the records, and no record lacks its schema. To ensure this, the end
 *   offsets are read in stages: first `__consumer_offsets` and `__share_group_state`, then the ordinary
 *   topics, and last the schema registry's `_schemas`. A schema is written before its records, and a record
 *   before the commit of its offset, so each stage includes everything that the previous stage refers to.
 * - No answer comes from a deposed leader or coordinator. To ensure this, the leader epochs are compared with
 *   ZooKeeper afterwards.
 *
 * If the pause times out, or a leader or a topic changes, the cut is taken again.
 */
import { paths, readPartitionState } from '@vivarium/broker/metadata'
import { Admin, type Cluster, KafkaError, type TopicInfo } from '@vivarium/kafka-client'
import { brokersWith, checked } from '@vivarium/kafka-client/internal'
import { errorCode, listOffsets } from '@vivarium/kafka-protocol'
import { pauseCommits } from '@vivarium/kafka-protocol/internal'
import type { Connections } from '../connections.ts'
import { inParallel } from '../parallel.ts'
import {
  type Backup,
  holdsPositions,
  retentionKeys,
  type SavedTopic,
  type TombstoneRetention,
} from '../repository/format.ts'
import { activeMarkers, backupIdsOf, gateConfig, intentOf, type RestoreMarkers } from '../restore-markers.ts'
import { ifMissing } from '../znodes/paths.ts'
import { readTombstoneRetention } from './tombstones.ts'

const transactionTopic = '__transaction_state'
/** These internal topics are not backed up, because the target cluster of a restore creates its own. */
export const unsavedTopics = new Set([transactionTopic, '__remote_log_metadata'])
const specialTimestamps = { latest: -1, earliest: -2 }
/**
 * Transaction commits are paused while the end offsets are read. The timeout of that pause includes this much
 * time for the commits in flight to finish.
 */
const basePauseMs = 500
const concurrentReads = 256

export interface CutTopic extends Omit<SavedTopic, 'partitions'> {
  tombstones: TombstoneRetention
  partitions: { startOffset: number; endOffset: number; leaderEpoch: number }[]
}

export interface Cut {
  timeMs: number
  topics: CutTopic[]
  skipped: Backup['skipped']
  /** The ids of the backups that unfinished restores into this cluster are still using. */
  backupsInUse: Set<string>
}

export interface Selection {
  isExcluded(topic: string): boolean
  readonly restores: RestoreMarkers
}

export const isCompacted = ({ retention }: Pick<SavedTopic, 'retention'>): boolean =>
  retention['cleanup.policy']?.includes('compact') ?? false

const unsettled = (problem: string) =>
  new KafkaError(`Cannot take a consistent cut: ${problem}`, { isRetriable: true })

export function takeCut(connections: Connections, selection: Selection): Promise<Cut> {
  const { cluster } = connections
  const { clock } = cluster
  return cluster.retry(async () => {
    const timeMs = Math.floor(clock.wallMs())
    const all = await new Admin(cluster).describeTopics()
    const moves = await new Admin(cluster).listPartitionReassignments()
    const { saved, skipped } = await selectTopics(cluster, all, selection)
    const backupsInUse = backupIdsOf(activeMarkers(selection.restores, all, timeMs))
    const tombstones = await readTombstoneRetention(connections, saved)

    const askedMs = clock.monotonicMs()
    const starts = await readOffsets(cluster, saved, 'earliest')
    const roundTripMs = clock.monotonicMs() - askedMs

    const ends = new Map<string, number>()
    const stages = Object.values(Object.groupBy(saved, ({ name }) => stageOf(name)))
    const readEnds = async () => {
      for (const stage of stages)
        for (const [key, offset] of await readOffsets(cluster, stage!, 'latest')) ends.set(key, offset)
    }
    const coordinated = all.find(({ name }) => name === transactionTopic)
    // Commits must stay paused for one round trip per stage, plus one round trip to pause and resume. Double
    // that time as a safety margin.
    const pauseMs = Math.ceil(basePauseMs + 2 * (stages.length + 1) * roundTripMs)
    if (coordinated === undefined) await readEnds()
    else await withoutCommits(cluster, coordinated, pauseMs, readEnds)

    const described = new Set(all.map(({ name }) => name))
    const isAccountedFor = (name: string) =>
      described.has(name) || (name !== transactionTopic && selection.isExcluded(name))
    await checkUnchanged(
      connections,
      coordinated === undefined ? saved : [...saved, coordinated],
      isAccountedFor,
    )
    const targetCounts = new Map(
      moves.map(move => [`${move.topic}-${move.partition}`, move.replicas.length - move.removing.length]),
    )
    const topics = saved.map(({ name, topicId, configs, retention, partitions }) => ({
      name,
      topicId,
      // Use the target replica count of a partition that is being reassigned, because its metadata lists both
      // the old and the new replicas.
      replicationFactor: partitions
        .map(({ replicas }, index) => targetCounts.get(`${name}-${index}`) ?? replicas.length)
        .reduce((fewest, count) => Math.min(fewest, count)),
      configs,
      retention,
      tombstones: tombstones.get(name)!,
      partitions: partitions.map(({ leaderEpoch }, index) => ({
        startOffset: starts.get(`${name}-${index}`)!,
        endOffset: ends.get(`${name}-${index}`)!,
        leaderEpoch,
      })),
    }))
    return { timeMs, topics, skipped, backupsInUse }
  })
}

function stageOf(topic: string): number {
  if (holdsPositions(topic)) return 0
  return topic === '_schemas' ? 2 : 1
}

/** Chooses the topics to save, and reads their configurations. */
async function selectTopics(
  cluster: Cluster,
  all: readonly TopicInfo[],
  { isExcluded, restores }: Selection,
) {
  const candidates = all.filter(({ name }) => !unsavedTopics.has(name))
  const described = await new Admin(cluster).describeTopicConfigs(
    candidates.map(({ name }) => name).filter(name => !isExcluded(name)),
  )
  const saved: (TopicInfo & Pick<SavedTopic, 'configs' | 'retention'>)[] = []
  const skipped: Cut['skipped'] = []
  for (const topic of candidates) {
    const { name, topicId } = topic
    const origin = restores.get(topicId) ?? restores.get(intentOf(name))
    if (isExcluded(name)) {
      skipped.push({ name, reason: '--exclude-topic names it' })
      continue
    }
    const entries = described.get(name)
    if (entries === undefined) throw unsettled(`topic ${name} has no configuration yet`)
    const valuesOf = (some: typeof entries) =>
      Object.fromEntries(some.map(entry => [entry.name, entry.value ?? '']))
    const configs = valuesOf(entries.filter(({ isOwn }) => isOwn))
    const retention = valuesOf(entries.filter(entry => retentionKeys.includes(entry.name)))
    const isHalfRestored = origin !== undefined && configs[gateConfig] === '0'
    if (isHalfRestored)
      skipped.push({ name, reason: `its restore from backup ${origin.backupId} was not finished` })
    else saved.push({ ...topic, configs, retention })
  }
  return { saved, skipped }
}

/**
 * Reads the start or end offsets of all partitions, asking all leaders in parallel. Failed requests are not
 * retried, because transaction commits may be paused during this call.
 */
async function readOffsets(
  cluster: Cluster,
  topics: readonly TopicInfo[],
  at: keyof typeof specialTimestamps,
): Promise<Map<string, number>> {
  const timestamp = specialTimestamps[at]
  const wanted = topics.flatMap(({ name, partitions }) =>
    partitions.map(({ leader, leaderEpoch }, partitionIndex) => {
      if (leader < 0)
        throw unsettled(
          `${name}-${partitionIndex} has no leader. Fix: start one of its replicas, or back up with --exclude-topic ${name}`,
        )
      return { name, leader, query: { partitionIndex, currentLeaderEpoch: leaderEpoch, timestamp } }
    }),
  )
  const offsets = new Map<string, number>()
  const ask = async ([leader, led]: [number, typeof wanted]) => {
    const topics = Array.from(
      Map.groupBy(led, ({ name }) => name),
      ([name, partitions]) => ({ name, partitions: partitions.map(({ query }) => query) }),
    )
    const answer = await cluster.broker(leader, listOffsets, { replicaId: -1, topics })
    for (const { name, partitions } of answer.topics)
      for (const partition of partitions) {
        const key = `${name}-${partition.partitionIndex}`
        offsets.set(key, checked(partition, `Reading the offsets of ${key}`).offset)
      }
  }
  await Promise.all(
    Array.from(
      Map.groupBy(wanted, ({ leader }) => leader),
      ask,
    ),
  )
  return offsets
}

/**
 * Runs a task while no transaction is committing. Rejects unless every coordinator was paused for the whole
 * task.
 */
async function withoutCommits(
  cluster: Cluster,
  { partitions }: TopicInfo,
  timeoutMs: number,
  task: () => Promise<void>,
): Promise<void> {
  const brokers = await brokersWith(cluster, pauseCommits, 'pause transactions for a backup')
  const pauseId = cluster.random.below(2 ** 31)
  const setPaused = (isPaused: boolean) =>
    Promise.all(
      brokers.map(async id => {
        const answer = await cluster.broker(id, pauseCommits, { pauseId, isPaused, timeoutMs })
        if (answer.errorCode === errorCode.REQUEST_TIMED_OUT)
          throw unsettled(
            `the pause of commits on broker ${id} has timed out. Fix: check that no transaction waits for a partition without a leader, or run the backup closer to the brokers`,
          )
        return checked(answer, `Pausing commits on broker ${id}`)
      }),
    )
  try {
    const paused = (await setPaused(true)).flatMap(({ statePartitions }) => statePartitions)
    for (const [index, { leaderEpoch }] of partitions.entries())
      if (!paused.some(partition => partition.index === index && partition.leaderEpoch === leaderEpoch))
        throw unsettled(`${transactionTopic}-${index} has no coordinator`)
    await task()
  } finally {
    await setPaused(false)
  }
}

/**
 * Verifies in ZooKeeper that no topic or leader has changed while the offsets were read. Otherwise the
 * responses might have come from a deposed leader or coordinator.
 */
async function checkUnchanged(
  { zk, chroot }: Connections,
  topics: readonly TopicInfo[],
  isAccountedFor: (topic: string) => boolean,
): Promise<void> {
  const childrenOf = async (path: string) =>
    (await zk.getChildren(chroot + path).catch(ifMissing))?.children ?? []
  const checkTopic = async ({ name, partitions }: TopicInfo) => {
    if (
      partitions.length === 0 ||
      (await zk.exists(chroot + paths.partitions(name)))?.numChildren !== partitions.length
    )
      throw unsettled(`the partitions of topic ${name} are changing`)
  }
  const leaders = topics.flatMap(({ name, partitions }) =>
    partitions.map(({ leaderEpoch }, index) => ({ name, index, leaderEpoch })),
  )
  const checkLeader = async ({ name, index, leaderEpoch }: (typeof leaders)[number]) => {
    const znode = await zk.getData(chroot + paths.partitionState(name, index)).catch(ifMissing)
    if (znode === null || readPartitionState(name, index, znode.data).leaderEpoch !== leaderEpoch)
      throw unsettled(`the leader of ${name}-${index} is changing`)
  }
  await zk.retry(async () => {
    await zk.sync()
    const deleting = new Set(await childrenOf(paths.deleteTopics))
    const hidden = (await childrenOf(paths.topics)).find(name => !isAccountedFor(name) && !deleting.has(name))
    if (hidden !== undefined)
      throw unsettled(`topic ${hidden} is not ready, or this user may not describe it`)
    await inParallel(topics, checkTopic, concurrentReads)
    await inParallel(leaders, checkLeader, concurrentReads)
  })
}
