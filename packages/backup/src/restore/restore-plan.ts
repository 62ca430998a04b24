import { Admin, type NewTopic, type TopicInfo } from '@vivarium/kafka-client'
import { offsetsOf } from '@vivarium/kafka-client/internal'
import { restoreRecords } from '@vivarium/kafka-protocol/internal'
import { BackupError } from '../backup-error.ts'
import { brokersWith, ifMissing } from '../common.ts'
import { type Connections, clusterIdOf } from '../connections.ts'
import { type Backup, holdsPositions, type SavedTopic } from '../repository/format.ts'
import { type Positions, readPositions } from './positions.ts'

export interface RestoreOptions {
  backupId?: string | null
  /** The name for each topic to restore. Default: the whole cluster. */
  topics?: ReadonlyMap<string, string>
  excludedTopics?: readonly string[]
  replicationFactor?: number | null
  /** Overrides for the configuration of all restored topics. */
  configs?: Readonly<Record<string, string>>
}

export interface TopicPlan {
  source: SavedTopic
  target: Required<Omit<NewTopic, 'replicas'>>
  /** `fill`: the topic exists, but never had a record. `resume`: a restore of it was interrupted. */
  action: 'create' | 'fill' | 'resume'
  positions: Positions
}

export interface RestorePlan {
  backup: Backup
  isWhole: boolean
  topics: TopicPlan[]
}

/** Monitor and dashboard write to these as soon as a new cluster runs. */
const monitoringTopics =
  /^((zookeeper|kafka)-(logs|metrics)|consumer-lag|alerts(-history)?|alert-silences|monitor-dlq|dashboard-audit|vivarium-canary)$/

/** The znode that marks a topic as being restored, and its data. */
export const restorePath = (chroot: string, topicId: string): string => `${chroot}/admin/restores/${topicId}`
export const originOf = (backup: Backup, source: SavedTopic): string => `${backup.id} ${source.topicId}`

/** Checks the cluster and every byte to be restored, and changes nothing. Rejects if the restore would overwrite anything. */
export async function planRestore(connections: Connections, options: RestoreOptions): Promise<RestorePlan> {
  const { cluster, repository, reporter } = connections
  const admin = new Admin(cluster)
  const backup = await repository.find(options.backupId ?? null)
  await clusterIdOf(connections)
  const brokers = await brokersWith(cluster, restoreRecords, 'restore a backup')
  const { topics: names, excludedTopics = [] } = options
  const saved = backup.topics.filter(({ name }) => !holdsPositions(name))
  for (const name of [...(names?.keys() ?? []), ...excludedTopics])
    if (!saved.some(topic => topic.name === name))
      throw new BackupError(`Backup ${backup.id} has no topic ${name} to restore`)
  const positionsOf = await readPositions(repository, backup)
  const present = new Map((await admin.describeTopics()).map(topic => [topic.name, topic]))
  const groups = await admin.listGroups()
  const active = new Set(
    groups.filter(({ state }) => state !== 'Empty' && state !== 'Dead').map(one => one.groupId),
  )
  const topics: TopicPlan[] = []
  const conflicts = new Set<string>()
  for (const source of saved) {
    const name = names === undefined ? source.name : names.get(source.name)
    if (name === undefined || excludedTopics.includes(source.name)) continue
    const found = present.get(name)
    if (
      found !== undefined &&
      names === undefined &&
      monitoringTopics.test(name) &&
      (await originIn(connections, found)) === null
    ) {
      reporter.warn(
        `Topic ${name} is skipped, because this cluster's monitoring has its own. To get the old one, use --topic and --to`,
      )
      continue
    }
    const action = found === undefined ? 'create' : await actionFor(connections, backup, source, found)
    const positions = positionsOf(source)
    for (const { groupId } of [...(name === source.name ? positions.commits : []), ...positions.shares])
      if (active.has(groupId))
        conflicts.add(`Group ${groupId} has members. Fix: stop them until the restore is complete`)
    if (action === null)
      conflicts.add(
        `Topic ${name} exists, with records or other partitions. Fix: delete it, or use --to or --skip-topic`,
      )
    else
      topics.push({
        source,
        action,
        positions,
        target: { name, ...targetOf(connections, source, options, brokers.length) },
      })
  }
  if (conflicts.size > 0) throw new BackupError(['Nothing was restored.', ...conflicts].join('\n'))
  const created = topics.filter(({ action }) => action === 'create').map(({ target }) => target)
  await admin.createTopics(created, { validateOnly: true })
  const needed = [
    ...topics.map(({ source }) => source),
    ...backup.topics.filter(({ name }) => holdsPositions(name)),
  ]
  await repository.verify(backup, needed, reporter)
  return { backup, isWhole: names === undefined, topics }
}

async function originIn({ zk, chroot }: Connections, { topicId }: TopicInfo): Promise<string | null> {
  return (
    (await zk.retry(() => zk.getData(restorePath(chroot, topicId))).catch(ifMissing))?.data?.toString() ??
    null
  )
}

/** Returns null if the topic that has the name must not be touched. */
export async function actionFor(
  connections: Connections,
  backup: Backup,
  source: SavedTopic,
  found: TopicInfo,
) {
  const origin = await originIn(connections, found)
  if (origin !== null) return origin === originOf(backup, source) ? 'resume' : null
  const partitions = found.partitions.map((_, partition) => ({ topic: found.name, partition }))
  const ends = await offsetsOf(connections.cluster, partitions, 'written')
  return partitions.length === source.partitions.length && ends.every(({ offset }) => offset === 0)
    ? 'fill'
    : null
}

function targetOf(
  { cluster, reporter }: Connections,
  source: SavedTopic,
  options: RestoreOptions,
  brokerCount: number,
) {
  const replicationFactor = options.replicationFactor ?? Math.min(source.replicationFactor, brokerCount)
  if (replicationFactor < source.replicationFactor)
    reporter.warn(
      `Topic ${source.name} gets replication factor ${replicationFactor} instead of ${source.replicationFactor}`,
    )
  // These name brokers of the old cluster.
  const own = Object.entries(source.configs).filter(([key]) => !key.endsWith('.throttled.replicas'))
  const configs = { ...Object.fromEntries(own), ...options.configs }
  const { 'retention.ms': retentionMs, 'cleanup.policy': policy } = { ...source.retention, ...configs }
  const isExpired = ({ maxTimestampMs }: { maxTimestampMs: number }) =>
    maxTimestampMs >= 0 && cluster.clock.wallMs() - maxTimestampMs > Number(retentionMs)
  if (
    policy?.includes('delete') &&
    Number(retentionMs) >= 0 &&
    source.partitions.some(({ segments }) => segments.some(isExpired))
  )
    reporter.warn(
      `Topic ${source.name} has records older than its retention.ms, which brokers will delete. To keep them, add --topic-config retention.ms=-1`,
    )
  return { partitions: source.partitions.length, replicationFactor, configs }
}
