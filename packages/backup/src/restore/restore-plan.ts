// Decides what a restore will do, and finds every reason to refuse it before the cluster is changed.
import { Admin, type NewTopic, type TopicInfo } from '@vivarium/kafka-client'
import { brokersWith, offsetsOf } from '@vivarium/kafka-client/internal'
import { restoreRecords } from '@vivarium/kafka-protocol/internal'
import { BackupError } from '../backup-error.ts'
import { type Connections, clusterIdOf, repositoryAccess } from '../connections.ts'
import { monitoringTopics } from '../monitoring-topics.ts'
import { type Backup, holdsPositions, type SavedTopic, type SavedZnode } from '../repository/format.ts'
import { withLeasedBackup } from '../repository/leases.ts'
import { type Positions, readPositions } from '../repository/saved-positions.ts'
import { gateConfig, intentOf, type RestoreMarkers, readRestoreMarkers } from '../restore-markers.ts'
import { unsavedTopics } from '../take/cut.ts'
import { verifyRecords, verifyZnodes } from '../verify/verify-backup.ts'
import { entitiesAmong, patternOf } from '../znodes/entities.ts'
import { type ApplicationPlan, planApplications } from './applications.ts'
import { withoutRetentionDefaults } from './broker-defaults.ts'

export interface RestoreOptions {
  /** Default: the backup of an unfinished restore of the same topics, or else the newest backup. */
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
  /** `fill`: the topic exists, but never had a record. `resume`: a restore of the topic was interrupted. */
  action: 'create' | 'fill' | 'resume'
  positions: Positions
}

export interface RestorePlan {
  backup: Backup
  isWhole: boolean
  topics: TopicPlan[]
  /** The remaining fields are empty unless the whole cluster is restored. */
  configs: SavedZnode[]
  acls: SavedZnode[]
  applications: ApplicationPlan
}

interface TargetState {
  readonly topics: ReadonlyMap<string, TopicInfo>
  readonly markers: RestoreMarkers
  readonly brokerCount: number
}

/**
 * An operator gives up a restore by deleting its topics. An intent (see restore-markers.ts) may name a topic that
 * was never created and so cannot be deleted. Such a restore counts as abandoned after this time.
 */
const intentLifetimeMs = 7 * 24 * 3_600_000

/** Checks the cluster and every byte to be restored. Rejects if the restore would overwrite anything. */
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
    brokerCount: (await brokersWith(cluster, restoreRecords, 'restore a backup')).length,
    topics: new Map((await new Admin(cluster).describeTopics()).map(topic => [topic.name, topic])),
    markers: await readRestoreMarkers(connections),
  }
  const backupId = options.backupId ?? backupToContinue(connections, backupIds, state, options)
  return withLeasedBackup(repositoryAccess(connections), backupId, async backup => {
    const topics = await planTopics(connections, backup, state, options)
    const isWhole = options.topics === undefined
    const saved = isWhole ? await verifyZnodes(connections, backup) : await repository.znodesOf(backup)
    const needed = [
      ...topics.map(({ source }) => source),
      ...backup.topics.filter(({ name }) => holdsPositions(name)),
    ]
    const oldestMs = await verifyRecords(connections, needed)
    for (const plan of topics)
      for (const warning of warningsFor(
        plan,
        cluster.clock.wallMs() - (oldestMs.get(plan.source.name) ?? Number.POSITIVE_INFINITY),
      ))
        reporter.warn(warning)

    if (!isWhole) warnOfAcls(connections, topics, entitiesAmong(saved, backup.chroot, 'acl'))
    const znodes = isWhole ? saved : []
    return use({
      backup,
      isWhole,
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

/** Returns the applications' topics in the target cluster that the restore does not write to. */
function otherTopicsOf({ topics }: TargetState, plans: readonly TopicPlan[]): string[] {
  const restored = new Set(plans.map(({ target }) => target.name))
  const isSystemTopic = (name: string) =>
    holdsPositions(name) || unsavedTopics.has(name) || monitoringTopics.test(name)
  return [...topics.keys()].filter(name => !restored.has(name) && !isSystemTopic(name))
}

/** A scheduled backup may have run since a restore was interrupted, so "the newest" can be another backup by now. */
function backupToContinue(
  { cluster, reporter }: Connections,
  backupIds: readonly string[],
  { topics, markers }: TargetState,
  options: RestoreOptions,
): string | null {
  const markersOf = (name: string) => [intentOf(name), topics.get(name)?.topicId ?? '']
  const intents = [...markers.keys()].filter(marker => marker.startsWith(intentOf('')))
  const relevant = new Set(
    options.topics === undefined
      ? [...intents, ...topics.keys().flatMap(markersOf)]
      : options.topics.values().flatMap(markersOf),
  ).difference(new Set(options.excludedTopics?.flatMap(markersOf)))
  for (const intent of intents)
    if (cluster.clock.wallMs() - markers.get(intent)!.writtenMs > intentLifetimeMs) relevant.delete(intent)
  const started = new Set(Array.from(relevant, marker => markers.get(marker)?.backupId))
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
  for (const name of [...(names?.keys() ?? []), ...excludedTopics])
    if (!saved.has(name) && !backup.skipped.some(topic => topic.name === name))
      throw new BackupError(`Backup ${backup.id} has no topic ${name} to restore`)
  return [...saved.values()].flatMap(source => {
    const name = names === undefined ? source.name : names.get(source.name)
    return name === undefined || excludedTopics.includes(source.name) ? [] : { source, name }
  })
}

async function planTopics(
  connections: Connections,
  backup: Backup,
  state: TargetState,
  options: RestoreOptions,
): Promise<TopicPlan[]> {
  const { cluster, repository, reporter } = connections
  const admin = new Admin(cluster)
  const selected = selectTopics(connections, backup, options)
  const positionsOf = await readPositions(repository, backup)
  const groups = await admin.listGroups()
  const activeGroups = new Set(
    groups.filter(({ state }) => state !== 'Empty' && state !== 'Dead').map(({ groupId }) => groupId),
  )
  const plans: TopicPlan[] = []
  const conflicts = new Set<string>()
  for (const { source, name } of selected) {
    const found = state.topics.get(name)
    const isStarted =
      found !== undefined && (state.markers.has(found.topicId) || state.markers.has(intentOf(name)))
    if (found !== undefined && !isStarted && options.topics === undefined && monitoringTopics.test(name)) {
      reporter.warn(
        `Topic ${name} is skipped, because this cluster's monitoring has its own topic with that name. To get the old topic, use --topic and --to`,
      )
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
    // A topic that an interrupted restore has already opened is complete, and its consumers may be running.
    const isComplete = action === 'resume' && !(await isClosed(connections, name))
    for (const { groupId } of [...(name === source.name ? positions.commits : []), ...positions.shares])
      if (!isComplete && activeGroups.has(groupId))
        conflicts.add(`Group ${groupId} has members. Fix: stop them until the restore is complete`)
    plans.push({ source, action, positions, target: targetOf(source, name, options, state.brokerCount) })
  }
  if (conflicts.size > 0) throw new BackupError(['Nothing was restored.', ...conflicts].join('\n'))
  const created = plans.filter(({ action }) => action === 'create').map(({ target }) => target)
  await admin.createTopics(created, { validateOnly: true })
  return plans
}

/** Decides whether a saved topic may be restored into an existing topic. */
export async function actionFor(
  { cluster }: Connections,
  {
    backup,
    source,
    found,
    markers,
  }: { backup: Backup; source: SavedTopic; found: TopicInfo; markers: RestoreMarkers },
): Promise<'fill' | 'resume' | { conflict: string }> {
  const origin = markers.get(found.topicId)
  if (origin?.backupId === backup.id && origin.topicId === source.topicId) return 'resume'
  if (origin !== undefined)
    return {
      conflict: `Topic ${found.name} belongs to another, unfinished restore. Fix: repeat that restore with --backup-id ${origin.backupId}, or delete the topic`,
    }
  const partitions = found.partitions.map((_, partition) => ({ topic: found.name, partition }))
  const ends = await offsetsOf(cluster, partitions, 'written')
  if (partitions.length === source.partitions.length && ends.every(({ offset }) => offset === 0))
    return 'fill'
  return {
    conflict: `Topic ${found.name} exists, with records or other partitions. Fix: delete it, or use --to or --skip-topic`,
  }
}

export async function isClosed({ cluster }: Connections, name: string): Promise<boolean> {
  const [entry] = await cluster.retry(() =>
    new Admin(cluster).describeConfigs({ type: 'topic', name }, [gateConfig]),
  )
  return entry?.value === '0'
}

function targetOf(
  source: SavedTopic,
  name: string,
  options: RestoreOptions,
  brokerCount: number,
): TopicPlan['target'] {
  // The lists of throttled replicas name brokers of the old cluster.
  const own = Object.entries(source.configs).filter(([key]) => !key.endsWith('.throttled.replicas'))
  return {
    name,
    partitions: source.partitions.length,
    replicationFactor: options.replicationFactor ?? Math.min(source.replicationFactor, brokerCount),
    configs: { ...Object.fromEntries(own), ...options.configs },
  }
}

/** `ageMs` is the age of the topic's oldest segment. */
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

/** A restore of single topics writes no ACLs, so under a new name the records lose the protection of the old name. */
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
