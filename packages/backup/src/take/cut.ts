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
 * If the pause times out, or a leader or a topic changes, the cut is taken again. During a drain, some leader
 * may change in every attempt. So later attempts compare the leader epochs after each stage, and repeat only the
 * partitions whose leader has changed. The first attempt does not, because commits would pause for longer.
 */
import { paths } from '@vivarium/broker/metadata'
import { Admin, type Cluster, type TopicInfo } from '@vivarium/kafka-client'
import { brokersWith, checked } from '@vivarium/kafka-client/internal'
import { errorCode } from '@vivarium/kafka-protocol'
import { partitionName, pauseCommits } from '@vivarium/kafka-protocol/internal'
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
import {
  changedLeaders,
  changingLeader,
  concurrentReads,
  type LeaderOffset,
  leadershipsOf,
  readFollowingLeaders,
  readOnce,
  unsettled,
} from './leader-offsets.ts'
import { readTombstoneRetention } from './tombstones.ts'

const transactionTopic = '__transaction_state'
/** These internal topics are not backed up, because the target cluster of a restore creates its own. */
export const unsavedTopics = new Set([transactionTopic, '__remote_log_metadata'])
/**
 * Transaction commits are paused while the end offsets are read. The timeout of that pause includes this much
 * time for the commits in flight to finish.
 */
const basePauseMs = 500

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

export function takeCut(connections: Connections, selection: Selection): Promise<Cut> {
  const { cluster } = connections
  const { clock } = cluster
  let attempts = 0
  return cluster.retry(async () => {
    const followsLeaders = attempts++ > 0
    const timeMs = Math.floor(clock.wallMs())
    const all = await new Admin(cluster).describeTopics()
    const moves = await new Admin(cluster).listPartitionReassignments()
    const { saved, skipped } = await selectTopics(cluster, all, selection)
    const backupsInUse = backupIdsOf(activeMarkers(selection.restores, all, timeMs))
    const tombstones = await readTombstoneRetention(connections, saved)

    const coordinated = all.filter(({ name }) => name === transactionTopic)
    const ranges = await readRanges(connections, saved, {
      hasTransactions: coordinated.length > 0,
      followsLeaders,
    })

    const described = new Set(all.map(({ name }) => name))
    const isAccountedFor = (name: string) =>
      described.has(name) || (name !== transactionTopic && selection.isExcluded(name))
    await checkUnchanged(connections, [...saved, ...coordinated], isAccountedFor)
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
      partitions: partitions.map((_, index) => ranges.get(`${name}-${index}`)!),
    }))
    return { timeMs, topics, skipped, backupsInUse }
  })
}

/** Reads the start and end offsets of all partitions, by the partition's name. */
async function readRanges(
  connections: Connections,
  topics: readonly TopicInfo[],
  { hasTransactions, followsLeaders }: { hasTransactions: boolean; followsLeaders: boolean },
): Promise<Map<string, CutTopic['partitions'][number]>> {
  const { cluster } = connections
  const read = followsLeaders ? readFollowingLeaders : readOnce
  const askedMs = cluster.clock.monotonicMs()
  const starts = await read(connections, leadershipsOf(topics), 'earliest')
  const roundTripMs = cluster.clock.monotonicMs() - askedMs

  const ends = new Map<string, LeaderOffset>()
  const stages = Object.values(Object.groupBy(starts, ({ topic }) => stageOf(topic)))
  const readEnds = async () => {
    for (const stage of stages)
      for (const end of await read(connections, stage!, 'latest')) ends.set(partitionName(end), end)
  }
  const coordinated = hasTransactions ? await cluster.refresh([transactionTopic]) : []
  // Commits must stay paused for one round trip per stage, plus one round trip to pause and resume. Double
  // that time as a safety margin.
  const pauseMs = Math.ceil(basePauseMs + 2 * (stages.length + 1) * roundTripMs)
  if (!hasTransactions) await readEnds()
  else if (coordinated[0]?.partitions.length) await withoutCommits(cluster, coordinated[0], pauseMs, readEnds)
  else throw unsettled(`topic ${transactionTopic} is not ready`)

  const unchecked = [...leadershipsOf(coordinated), ...(followsLeaders ? [] : starts)]
  const [changed] = (await changedLeaders(connections, unchecked)).keys()
  if (changed !== undefined) throw changingLeader(changed)
  return new Map(
    starts.map(start => {
      const { offset: endOffset, leaderEpoch } = ends.get(partitionName(start))!
      // An unclean election between the two reads can move the end before the start.
      if (endOffset < start.offset && leaderEpoch !== start.leaderEpoch) throw changingLeader(start)
      return [partitionName(start), { startOffset: start.offset, endOffset, leaderEpoch }]
    }),
  )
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
 * Runs a task while no transaction is committing. Rejects unless every coordinator was paused for the whole
 * task.
 */
async function withoutCommits(
  cluster: Cluster,
  { partitions }: TopicInfo,
  timeoutMs: number,
  task: () => Promise<void>,
): Promise<void> {
  const brokers = await brokersWith(
    cluster,
    pauseCommits,
    "pause transactions, which a backup needs once any client has used them, as stream applications do unless they have guarantee: 'at-least-once'",
  )
  const pauseId = cluster.random.below(2 ** 31)
  const setPaused = (isPaused: boolean) =>
    Promise.all(
      brokers.map(async id => {
        const answer = await cluster.broker(id, pauseCommits, { pauseId, isPaused, timeoutMs })
        if (answer.errorCode === errorCode.REQUEST_TIMED_OUT)
          throw unsettled(
            answer.errorMessage ??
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

/** Verifies in ZooKeeper that no topic has changed while the offsets were read. */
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
  await zk.retry(async () => {
    await zk.sync()
    const deleting = new Set(await childrenOf(paths.deleteTopics))
    const hidden = (await childrenOf(paths.topics)).find(name => !isAccountedFor(name) && !deleting.has(name))
    if (hidden !== undefined)
      throw unsettled(`topic ${hidden} is not ready, or this user may not describe it`)
    await inParallel(topics, checkTopic, concurrentReads)
  })
}
