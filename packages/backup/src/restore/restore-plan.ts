// Decides what a restore will do, and finds every reason to refuse it before the cluster is changed.
import { Admin, type Cluster, type NewTopic, type TopicInfo } from '@vivarium/kafka-client'
import { brokersWith, offsetsOf } from '@vivarium/kafka-client/internal'
import { errorCode } from '@vivarium/kafka-protocol'
import { rebalance, restoreRecords } from '@vivarium/kafka-protocol/internal'
import { BackupError } from '../backup-error.ts'
import { type Connections, clusterIdOf, repositoryAccess } from '../connections.ts'
import { monitoringTopics } from '../monitoring-topics.ts'
import { inParallel } from '../parallel.ts'
import {
  type Backup,
  holdsPositions,
  offsetsTopic,
  type SavedTopic,
  type SavedZnode,
  shareStateTopic,
} from '../repository/format.ts'
import { withLeasedBackup } from '../repository/leases.ts'
import { type Positions, readPositions } from '../repository/saved-positions.ts'
import {
  activeMarkers,
  gateConfig,
  intentOf,
  type RestoreMarkers,
  readRestoreMarkers,
} from '../restore-markers.ts'
import { unsavedTopics } from '../take/cut.ts'
import { DamageReport } from '../verify/damage-report.ts'
import { verifyRecords, verifyZnodes } from '../verify/verify-backup.ts'
import { type ApplicationPlan, planApplications } from '../znodes/applications.ts'
import { entitiesAmong, patternOf } from '../znodes/entities.ts'
import { withoutRetentionDefaults } from './broker-defaults.ts'
import { conflictOfOverrides, expiresByTimestamps } from './expired-records.ts'

export interface RestoreOptions {
  /**
   * The backup to restore. If this is unset, an unfinished restore of the same topics continues with the
   * backup that it was using, and any other restore uses the newest backup.
   */
  backupId?: string | null
  /**
   * Maps each topic to restore to its name in the target cluster. By default, the whole cluster is restored.
   */
  topics?: ReadonlyMap<string, string>
  /**
   * Topics to leave out. Exclude `__consumer_offsets` to skip all committed offsets, or `__share_group_state`
   * to skip the state of share groups.
   */
  excludedTopics?: readonly string[]
  /**
   * Whether to restore only topics, committed offsets and share-group state, without reading the saved
   * znodes.
   */
  skipsZnodes?: boolean
  replicationFactor?: number | null
  /** Overrides for the configuration of all restored topics. */
  configs?: Readonly<Record<string, string>>
}

export interface TopicPlan {
  source: SavedTopic
  target: Required<Omit<NewTopic, 'replicas'>>
  /**
   * How to restore the topic: `create` if it does not exist, `fill` if it exists but has never had a record,
   * and `resume` if an earlier restore of it was interrupted.
   */
  action: 'create' | 'fill' | 'resume'
  positions: Positions
}

export interface RestorePlan {
  backup: Backup
  isWhole: boolean
  /** Whether the target replaces the old cluster, with or without its znodes. */
  raisesEpoch: boolean
  topics: TopicPlan[]
  /** `configs`, `acls` and `applications` are empty unless the whole cluster is restored. */
  configs: SavedZnode[]
  acls: SavedZnode[]
  applications: ApplicationPlan
}

interface TargetState {
  readonly topics: ReadonlyMap<string, TopicInfo>
  readonly markers: RestoreMarkers
  /** The number of brokers that can get new replicas. */
  readonly brokerCount: number
}

/**
 * Plans a restore, after checking the target cluster and verifying all data to be restored. Rejects if the
 * restore would overwrite anything.
 */
export function planRestore(connections: Connections, options: RestoreOptions): Promise<RestorePlan> {
  return withRestorePlan(connections, options, async plan => plan)
}

/** Like `planRestore`, but keeps the backup from being pruned until `use` has finished with the plan. */
export async function withRestorePlan<T>(
  connections: Connections,
  options: RestoreOptions,
  use: (plan: RestorePlan) => Promise<T>,
): Promise<T> {
  const { cluster, repository, reporter } = connections
  const backupIds = await repository.ids()
  await clusterIdOf(connections)
  const state: TargetState = {
    brokerCount: await countAssignableBrokers(cluster),
    topics: new Map((await new Admin(cluster).describeTopics()).map(topic => [topic.name, topic])),
    markers: await readRestoreMarkers(connections),
  }
  const backupId = options.backupId ?? backupToContinue(connections, backupIds, state, options)
  return withLeasedBackup(repositoryAccess(connections), backupId, async backup => {
    const topics = await planTopics(connections, backup, state, options)
    const isWhole = options.topics === undefined && !options.skipsZnodes
    const damage = new DamageReport()
    const saved =
      (await readZnodes(connections, backup, options).catch(error => damage.addForZnodes(error))) ?? []
    const oldestMs = await verifyRecords(
      connections,
      topics.map(({ source }) => source),
      damage,
    )
    damage.throwIfDamaged()
    const countsAge = await expiresByTimestamps(connections)
    for (const plan of topics) {
      const ageMs = cluster.clock.wallMs() - (oldestMs.get(plan.source.name) ?? Number.POSITIVE_INFINITY)
      for (const warning of warningsFor(plan, countsAge ? ageMs : 0)) reporter.warn(warning)
    }

    if (!isWhole) warnOfAcls(connections, topics, entitiesAmong(saved, backup.chroot, 'acl'))
    const znodes = isWhole ? saved : []
    return use({
      backup,
      isWhole,
      raisesEpoch: options.topics === undefined,
      topics,
      configs: await withoutRetentionDefaults(
        connections,
        entitiesAmong(znodes, backup.chroot, 'config'),
        otherTopicsOf(state, topics),
      ),
      acls: entitiesAmong(znodes, backup.chroot, 'acl'),
      applications: await planApplications(connections, backup, znodes),
    })
  })
}

/** Counts the live brokers that are not drained. Rejects if any live broker cannot restore a backup. */
export async function countAssignableBrokers(cluster: Cluster): Promise<number> {
  const ids = await brokersWith(cluster, restoreRecords, 'restore a backup')
  const status = await cluster
    .controller(rebalance, {}, answer => [answer.errorCode])
    .catch(error => {
      // A cluster without the rebalancer has no drained brokers.
      if (error.code !== errorCode.UNSUPPORTED_VERSION) throw error
    })
  return ids.filter(id => !status?.drained.includes(id)).length
}

/** Reads the backed-up znodes. Warns if this restore skips the znodes, or if the backup has excluded some. */
async function readZnodes(
  connections: Connections,
  backup: Backup,
  options: RestoreOptions,
): Promise<SavedZnode[]> {
  const { repository, reporter } = connections
  if (options.skipsZnodes) {
    reporter.warn(
      'Users, quotas, ACLs and other znodes are not restored. Check who may access the restored topics',
    )
    return []
  }
  if (options.topics !== undefined) return repository.znodesOf(backup)
  for (const path of backup.znodes.excluded)
    reporter.warn(`Backup ${backup.id} leaves out the znodes in ${path}, because --exclude-znode names them`)
  return verifyZnodes(connections, backup)
}

/**
 * Reads the committed offsets and the share-group state by verifying and replaying the backed-up
 * `__consumer_offsets` and `__share_group_state`. If one of these topics is excluded from the restore, it is
 * skipped with a warning.
 */
async function readWantedPositions(
  connections: Connections,
  backup: Backup,
  { excludedTopics = [] }: RestoreOptions,
) {
  const { repository, reporter } = connections
  if (excludedTopics.includes(offsetsTopic))
    reporter.warn('Committed offsets are not restored, so consumers start where auto.offset.reset says')
  if (excludedTopics.includes(shareStateTopic))
    reporter.warn(
      'The progress of share groups is not restored, so they start where share.auto.offset.reset says',
    )
  const topics = backup.topics.filter(({ name }) => holdsPositions(name) && !excludedTopics.includes(name))
  const damage = new DamageReport()
  await verifyRecords(connections, topics, damage)
  damage.throwIfDamaged()
  return readPositions(repository, { topics })
}

/**
 * Returns the topics of the target cluster that are not being restored, except internal and monitoring
 * topics.
 */
function otherTopicsOf({ topics }: TargetState, plans: readonly TopicPlan[]): string[] {
  const restored = new Set(plans.map(({ target }) => target.name))
  const isSystemTopic = (name: string) =>
    holdsPositions(name) || unsavedTopics.has(name) || monitoringTopics.test(name)
  return [...topics.keys()].filter(name => !restored.has(name) && !isSystemTopic(name))
}

/**
 * Returns the id of the backup that an interrupted restore was using, or null. The restore must resume with
 * that backup even if a newer backup has been taken since.
 */
function backupToContinue(
  { cluster, reporter }: Connections,
  backupIds: readonly string[],
  { topics, markers }: TargetState,
  options: RestoreOptions,
): string | null {
  const markersOf = (name: string) => [intentOf(name), topics.get(name)?.topicId ?? '']
  const active = activeMarkers(markers, topics.values(), cluster.clock.wallMs())
  const selected = new Set(options.topics?.values().flatMap(markersOf) ?? active.keys())
  const relevant = selected.difference(new Set(options.excludedTopics?.flatMap(markersOf)))
  const started = new Set(Array.from(relevant, marker => active.get(marker)?.backupId))
  const [id, ...others] = backupIds.filter(id => started.has(id))
  if (id === undefined) return null
  if (others.length > 0)
    throw new BackupError(
      `Restores from the backups ${[id, ...others].join(' and ')} are unfinished. Fix: choose one with --backup-id`,
    )
  if (id !== backupIds.at(-1))
    reporter.warn(
      `An unfinished restore continues with backup ${id}, although there is a newer backup. To choose another, pass --backup-id`,
    )
  return id
}

/** Returns the topics to restore, each with its new name. */
function selectTopics(
  { reporter }: Connections,
  backup: Backup,
  { topics: names, excludedTopics = [] }: RestoreOptions,
) {
  const saved = new Map(
    backup.topics.filter(({ name }) => !holdsPositions(name)).map(topic => [topic.name, topic]),
  )
  for (const { name, reason } of backup.skipped) {
    const problem = `Backup ${backup.id} leaves out topic ${name}, because ${reason}`
    if (names?.has(name)) throw new BackupError(`${problem}. Fix: choose an earlier backup with --backup-id`)
    if (names === undefined || holdsPositions(name)) reporter.warn(problem)
  }
  const contradictory = excludedTopics.find(name => names?.has(name))
  if (contradictory !== undefined)
    throw new BackupError(
      `Topic ${contradictory} is named by both --topic and --skip-topic. Fix: remove it from one of these options`,
    )
  for (const name of [...(names?.keys() ?? []), ...excludedTopics.filter(name => !holdsPositions(name))])
    if (!saved.has(name) && !backup.skipped.some(topic => topic.name === name))
      throw new BackupError(`Backup ${backup.id} has no topic ${name} to restore`)
  return [...saved.values()].flatMap(source => {
    const name = names === undefined ? source.name : names.get(source.name)
    return name === undefined || excludedTopics.includes(source.name) ? [] : { source, name }
  })
}

/**
 * Refuses names that pass the brokers' validation, but cannot work. Brokers let an administrator create an
 * internal topic, and they notice a collision between two new topics only once the first exists.
 */
function checkTargetNames(names: readonly string[]): void {
  const internal = names.find(name => holdsPositions(name) || unsavedTopics.has(name))
  if (internal !== undefined)
    throw new BackupError(`${internal} is an internal topic of the brokers. Fix: give --to another name`)
  for (const similar of Map.groupBy(names, name => name.replaceAll('.', '_')).values())
    if (similar.length > 1)
      throw new BackupError(
        `The topic names ${similar.join(' and ')} collide, because Kafka treats . and _ as equal. Fix: give --to other names`,
      )
}

async function planTopics(
  connections: Connections,
  backup: Backup,
  state: TargetState,
  options: RestoreOptions,
): Promise<TopicPlan[]> {
  const { cluster, reporter } = connections
  const admin = new Admin(cluster)
  const selected = selectTopics(connections, backup, options)
  checkTargetNames(selected.map(({ name }) => name))
  const positionsOf = await readWantedPositions(connections, backup, options)
  const groups = await admin.listGroups()
  const activeGroups = new Set(
    groups.filter(({ state }) => state !== 'Empty' && state !== 'Dead').map(({ groupId }) => groupId),
  )
  const plans: TopicPlan[] = []
  const conflicts = new Set<string>()
  const skipped: string[] = []
  for (const { source, name } of selected) {
    const found = state.topics.get(name)
    const isStarted =
      found !== undefined && (state.markers.has(found.topicId) || state.markers.has(intentOf(name)))
    if (found !== undefined && !isStarted && options.topics === undefined && monitoringTopics.test(name)) {
      skipped.push(name)
      continue
    }
    const action =
      found === undefined
        ? 'create'
        : await actionFor(connections, { backup, source, found, markers: state.markers })
    if (typeof action !== 'string') {
      conflicts.add(action.conflict)
      continue
    }
    const positions = positionsOf(source)
    // If an interrupted restore has already reopened the topic to producers, the topic is fully restored, so
    // active consumer groups are not a conflict.
    const isComplete = action === 'resume' && !(await isClosed(connections, name))
    for (const { groupId } of [...(name === source.name ? positions.commits : []), ...positions.shares])
      if (!isComplete && activeGroups.has(groupId))
        conflicts.add(`Group ${groupId} has members. Fix: stop them until the restore is complete`)
    const target = targetOf(source, name, options, state.brokerCount)
    if (action === 'resume') {
      const overrides = options.configs ?? {}
      const conflict = await conflictOfOverrides(connections, { source, target }, { overrides, isComplete })
      if (conflict !== null) conflicts.add(conflict)
    }
    const replicaCount = found?.partitions[0]?.replicas.length ?? target.replicationFactor
    if (replicaCount < target.replicationFactor)
      reporter.warn(
        `Topic ${name} exists with replication factor ${replicaCount} instead of ${target.replicationFactor}, which a restore does not change. To get more replicas, delete the topic first, or reassign it afterwards`,
      )
    plans.push({ source, action, positions, target })
  }
  if (skipped.length > 0)
    reporter.warn(
      `This cluster's monitoring keeps its own topics, so those of the backup are skipped: ${skipped.join(', ')}. To get an old topic, use --topic and --to`,
    )
  if (conflicts.size > 0) throw new BackupError(['Nothing was restored.', ...conflicts].join('\n'))
  const created = plans.filter(({ action }) => action === 'create').map(({ target }) => target)
  await admin.createTopics(created, { validateOnly: true })
  await inParallel(
    plans.filter(({ action }) => action === 'fill'),
    async ({ target }) => {
      // The brokers refuse to close a mirrored topic for a restore.
      for (const configs of [target.configs, { [gateConfig]: '0' }])
        await admin.alterConfigs({ type: 'topic', name: target.name }, configs, { validateOnly: true })
    },
  )
  return plans
}

/** Decides whether a saved topic may be restored into an existing topic. */
export async function actionFor(
  connections: Connections,
  {
    backup,
    source,
    found,
    markers,
  }: { backup: Backup; source: SavedTopic; found: TopicInfo; markers: RestoreMarkers },
): Promise<'fill' | 'resume' | { conflict: string }> {
  const origin = markers.get(found.topicId)
  if (origin?.isFilling && (await wasOpenedEarly(connections, found)))
    return {
      conflict: `Topic ${found.name} is incomplete: its ${gateConfig} was changed before its restore had finished, so producers may have written to it. Fix: delete the topic or use --to, and restore with --backup-id ${origin.backupId}`,
    }
  if (origin?.backupId === backup.id && origin.topicId === source.topicId) return 'resume'
  if (origin !== undefined)
    return {
      conflict: `Topic ${found.name} belongs to another, unfinished restore. Fix: repeat that restore with --backup-id ${origin.backupId}, or delete the topic`,
    }
  const partitions = found.partitions.map((_, partition) => ({ topic: found.name, partition }))
  const ends = await offsetsOf(connections.cluster, partitions, 'written')
  if (partitions.length === source.partitions.length && ends.every(({ offset }) => offset === 0))
    return 'fill'
  return {
    conflict: `Topic ${found.name} exists, with records or other partitions. Fix: delete it, or use --to or --skip-topic`,
  }
}

/** Whether a topic is open to producers although its restore has not filled it. */
async function wasOpenedEarly(connections: Connections, { name, topicId }: TopicInfo): Promise<boolean> {
  if (await isClosed(connections, name)) return false
  // Read the claim again, because another run of the restore may have filled and opened the topic meanwhile.
  return (await readRestoreMarkers(connections)).get(topicId)?.isFilling ?? false
}

export async function isClosed({ cluster }: Connections, name: string): Promise<boolean> {
  const [entry] = await cluster.retry(() =>
    new Admin(cluster).describeConfigs({ type: 'topic', name }, [gateConfig]),
  )
  return entry?.value === '0'
}

export function targetOf(
  source: SavedTopic,
  name: string,
  options: RestoreOptions,
  brokerCount: number,
): TopicPlan['target'] {
  // Drop the throttled-replica settings, because they refer to broker ids of the old cluster.
  const own = Object.entries(source.configs).filter(([key]) => !key.endsWith('.throttled.replicas'))
  return {
    name,
    partitions: source.partitions.length,
    replicationFactor: options.replicationFactor ?? Math.min(source.replicationFactor, brokerCount),
    configs: { ...Object.fromEntries(own), ...options.configs },
  }
}

/** Yields the warnings about restoring a topic. `ageMs` is the age that brokers will see in its oldest segment. */
function* warningsFor({ source, target }: TopicPlan, ageMs: number): Generator<string> {
  if (target.replicationFactor < source.replicationFactor)
    yield `Topic ${source.name} gets replication factor ${target.replicationFactor} instead of ${source.replicationFactor}`
  const configs = { ...source.retention, ...target.configs }
  const retentionMs = Number(configs['retention.ms'])
  if (configs['cleanup.policy']?.includes('delete') && retentionMs >= 0 && ageMs > retentionMs)
    yield `Topic ${source.name} has records older than its retention.ms, which brokers will delete. To keep them, add --topic-config retention.ms=-1`
  if (configs[gateConfig] === '0')
    yield `Topic ${source.name} gets ${gateConfig}=0, and will refuse writes. If an earlier release saved the topic during an unfinished restore, it also lacks records: choose an earlier backup with --backup-id`
}

/**
 * Warns about topics that had ACLs. Restoring individual topics does not restore ACLs, so a topic that is
 * restored under a new name may be unprotected.
 */
function warnOfAcls(
  { reporter }: Connections,
  topics: readonly TopicPlan[],
  acls: readonly SavedZnode[],
): void {
  const patterns = acls.map(({ path }) => patternOf(path)).filter(({ type }) => type === 'Topic')
  for (const { source, target } of topics)
    if (
      patterns.some(({ name, patternType }) =>
        patternType === 'Literal' ? source.name === name : source.name.startsWith(name),
      )
    )
      reporter.warn(
        `Topic ${source.name} had ACLs, which only a restore of the whole cluster writes. Check who may access ${target.name}`,
      )
}
