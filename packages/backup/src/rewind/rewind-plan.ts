// Plans the rewind of a stream application. Planning changes nothing, and finds every reason to refuse.
import {
  Admin,
  type Cluster,
  type PartitionOffset,
  type TopicInfo,
  type TopicPartition,
} from '@vivarium/kafka-client'
import { offsetsOf, partitionKey, partitionsOf } from '@vivarium/kafka-client/internal'
import {
  descriptionsTopicOf,
  hasEpoch,
  processedTopicOf,
  readOffsetCopies,
  unfinishedRewindAmong,
} from '@vivarium/streams/internal'
import { BackupError } from '../backup-error.ts'
import { type Connections, clusterIdOf, repositoryAccess } from '../connections.ts'
import { type Backup, offsetsTopic, timeOfBackup } from '../repository/format.ts'
import { withLeasedBackup } from '../repository/leases.ts'
import { readCommits } from '../repository/saved-positions.ts'
import { countAssignableBrokers, type TopicPlan, targetOf } from '../restore/restore-plan.ts'
import { DamageReport } from '../verify/damage-report.ts'
import { verifyRecords } from '../verify/verify-backup.ts'
import { ownTopicsOf } from './ownership.ts'

export interface RewindOptions {
  applicationId: string
  backupId?: string | null
  /** Chooses the newest backup that is not later than this time. Without either, an unfinished rewind's, or the newest. */
  beforeMs?: number | null
}

type Commit = Awaited<ReturnType<typeof readCommits>>[number]

/** An input partition, whose records from `from` to `to` will be processed again. */
export interface Replay extends TopicPartition {
  from: number
  to: number
}

export interface RewindPlan {
  applicationId: string
  backup: Backup
  /** The internal topics that the backup has. */
  restored: TopicPlan[]
  /** The internal topics that exist now. All are deleted first. */
  deleted: string[]
  /** The backup's offsets in the inputs. */
  commits: PartitionOffset[]
  /** The input partitions that had no offset at that time. */
  uncommitted: TopicPartition[]
  replays: Replay[]
}

/** Plans a rewind, and keeps its backup from being pruned until `use` has finished. */
export async function withRewindPlan<T>(
  connections: Connections,
  options: RewindOptions,
  use: (plan: RewindPlan) => Promise<T>,
): Promise<T> {
  const { cluster } = connections
  const clusterId = await clusterIdOf(connections)
  await checkStopped(cluster, options.applicationId)
  const live = new Map((await cluster.refresh(null)).map(topic => [topic.name, topic]))
  const backupId = await chooseBackup(
    connections,
    options,
    unfinishedRewindAmong(options.applicationId, live.keys()),
  )
  return withLeasedBackup(repositoryAccess(connections), backupId, async backup => {
    if (backup.clusterId !== clusterId)
      throw new BackupError(
        `Backup ${backup.id} is of cluster ${backup.clusterId}, and this is ${clusterId}. Fix: use a backup of this cluster`,
      )
    return use(await planRewind(connections, options.applicationId, backup, live))
  })
}

export async function checkStopped(cluster: Cluster, applicationId: string): Promise<void> {
  const admin = new Admin(cluster)
  const group = (await admin.listGroups()).find(({ groupId }) => groupId === applicationId)
  if (group !== undefined && group.state !== 'Empty' && group.state !== 'Dead')
    throw new BackupError(
      `Application ${applicationId} is running. Fix: stop all its instances. One that has crashed, or has an instanceId, counts until its session expires`,
    )
}

async function chooseBackup(
  { repository, reporter }: Connections,
  { backupId = null, beforeMs = null }: RewindOptions,
  unfinished: string | null,
): Promise<string | null> {
  if (backupId !== null) return backupId
  // By now, the same command could mean another backup.
  if (unfinished !== null) {
    reporter.warn(
      `An unfinished rewind continues with backup ${unfinished}. To choose another, pass --backup-id`,
    )
    return unfinished
  }
  if (beforeMs === null) return null
  const ids = await repository.ids()
  const id = ids.findLast(candidate => timeOfBackup(candidate) <= beforeMs)
  if (id !== undefined) return id
  throw new BackupError(
    `${repository.address} has no backup from before ${new Date(beforeMs).toISOString()}. vivarium backup list shows the backups`,
  )
}

async function planRewind(
  connections: Connections,
  applicationId: string,
  backup: Backup,
  live: ReadonlyMap<string, TopicInfo>,
): Promise<RewindPlan> {
  const { cluster, repository, reporter } = connections
  const refuse = (problem: string): never => {
    throw new BackupError(
      `Backup ${backup.id} ${problem}. Fix: choose another backup, or reset the application with kafka-streams-application-reset.sh`,
    )
  }
  await verify(connections, backup, name => name === offsetsTopic)
  const allCommits = await readCommits(repository, backup)
  const saved = allCommits.filter(({ groupId }) => groupId === applicationId)
  if (saved.length === 0)
    throw new BackupError(
      `Backup ${backup.id} has no offsets of application ${applicationId}. Fix: check the application's id, or choose a backup from after its first start`,
    )
  const own = await ownTopicsOf(connections, applicationId, {
    backup,
    commits: allCommits,
    liveTopics: new Set(live.keys()),
  })
  for (const { name, reason } of backup.skipped)
    if (own.has(name)) refuse(`leaves out topic ${name}, because ${reason}`)
  if (
    unfinishedRewindAmong(
      applicationId,
      backup.topics.map(({ name }) => name),
    ) !== null
  )
    refuse('was taken during an unfinished rewind')

  const current = await processedOffsets(cluster, applicationId, live)
  const isInput = ({ topic }: TopicPartition) => !own.has(topic)
  const inputs = await planInputs(connections, backup, live, {
    saved: saved.filter(isInput),
    current: current.filter(isInput),
  })

  // The copy of the offsets is written outside of transactions, so it may be ahead of the backup's offsets.
  const sources = backup.topics.filter(
    ({ name }) => own.has(name) && name !== processedTopicOf(applicationId),
  )
  await verify(connections, backup, name => own.has(name))
  const brokerCount = await countAssignableBrokers(cluster)
  const restored = sources.map((source): TopicPlan => {
    const commits = saved.filter(({ topic }) => topic === source.name)
    return {
      source,
      target: targetOf(source, source.name, {}, brokerCount),
      action: 'create',
      positions: { commits, shares: [] },
    }
  })
  if (saved.some(hasEpoch))
    reporter.warn(
      `Application ${applicationId} ran at-least-once, so the backup's state may already have some of the records that will be processed again`,
    )
  if (sources.some(({ name }) => name.endsWith('-changelog')) && !own.has(descriptionsTopicOf(applicationId)))
    reporter.warn(
      `If ${applicationId} uses Apache's Kafka Streams, delete the local state of every instance too`,
    )
  return { applicationId, backup, restored, deleted: [...own].filter(name => live.has(name)), ...inputs }
}

/** Returns how far the application has got. If a tool has moved its offsets backwards, only their copy tells. */
async function processedOffsets(
  cluster: Cluster,
  applicationId: string,
  live: ReadonlyMap<string, TopicInfo>,
): Promise<PartitionOffset[]> {
  const committed = await new Admin(cluster).listConsumerGroupOffsets(applicationId, null, {
    requireStable: true,
  })
  if (!live.has(processedTopicOf(applicationId))) return committed
  const copies = await readOffsetCopies(cluster, applicationId)
  const valid = copies.filter(({ topic, topicId }) => live.get(topic)?.topicId === topicId)
  const copied = new Map(valid.map(copy => [partitionKey(copy), copy.offset]))
  return committed.map(entry => ({
    ...entry,
    offset: Math.max(entry.offset, copied.get(partitionKey(entry)) ?? 0),
  }))
}

async function verify(
  connections: Connections,
  { topics }: Backup,
  isWanted: (topic: string) => boolean,
): Promise<void> {
  const damage = new DamageReport()
  await verifyRecords(
    connections,
    topics.filter(({ name }) => isWanted(name)),
    damage,
  )
  damage.throwIfDamaged()
}

/** Works out what will be processed again, and refuses unless the inputs still have all of it. */
async function planInputs(
  { cluster, reporter }: Connections,
  backup: Backup,
  live: ReadonlyMap<string, TopicInfo>,
  { saved, current }: { saved: readonly Commit[]; current: readonly PartitionOffset[] },
): Promise<Pick<RewindPlan, 'commits' | 'uncommitted' | 'replays'>> {
  const names = [...new Set([...saved, ...current].map(({ topic }) => topic))].sort()
  for (const name of names.filter(name => !live.has(name)))
    reporter.warn(
      `The input ${name} has been deleted, so whatever it got after the backup is not processed again`,
    )
  const partitions = partitionsOf(names.flatMap(name => live.get(name) ?? []))
  const byPartition = (offsets: readonly PartitionOffset[]) =>
    new Map(offsets.map(entry => [partitionKey(entry), entry.offset]))
  const [starts, ends] = (
    await Promise.all([offsetsOf(cluster, partitions, 'earliest'), offsetsOf(cluster, partitions, 'latest')])
  ).map(byPartition)
  const [before, now] = [saved, current].map(byPartition)

  const problems = new Set<string>()
  const replays: Replay[] = []
  for (const { topic, partition } of partitions) {
    const key = partitionKey({ topic, partition })
    const inBackup = backup.topics.find(({ name }) => name === topic)
    const wasRead = saved.some(commit => commit.topic === topic)
    const start = starts!.get(key)!
    const from = before!.get(key) ?? (wasRead ? (inBackup?.partitions[partition]?.startOffset ?? 0) : start)
    const to = now!.get(key)
    const isRecreated = wasRead && inBackup !== undefined && inBackup.topicId !== live.get(topic)!.topicId
    if (isRecreated || from > ends!.get(key)!)
      problems.add(`Topic ${topic} has been created again or truncated since the backup`)
    // An offset that has not moved may be left over from an input that the application no longer reads.
    else if (from < start && from !== to)
      problems.add(
        `Retention has deleted the offsets ${from} to ${start - 1} of ${topic}-${partition}, which would have to be processed again`,
      )
    if (from < (to ?? ends!.get(key)!)) replays.push({ topic, partition, from, to: to ?? ends!.get(key)! })
  }
  if (problems.size > 0)
    throw new BackupError(['Nothing was rewound.', ...problems, 'Fix: choose a later backup'].join('\n'))
  for (const topic of new Set(replays.map(replay => replay.topic)))
    if (backup.topics.find(({ name }) => name === topic)?.retention['cleanup.policy']?.includes('compact'))
      reporter.warn(
        `The input ${topic} is compacted, so records that a later one has replaced may not be processed again`,
      )
  return {
    commits: saved
      .filter(({ topic }) => live.has(topic))
      .map(({ topic, partition, offset, metadata }) => ({ topic, partition, offset, metadata })),
    uncommitted: current.filter(entry => !before!.has(partitionKey(entry))),
    replays,
  }
}
