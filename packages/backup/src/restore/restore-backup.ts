/**
 * Executes a restore plan. Every step can be repeated, so running the same command again resumes an
 * interrupted restore.
 *
 *     1. Record the intent for every topic (restore-markers.ts).
 *     2. Add users, quotas and configurations.
 *     3. Create the topics, closed to producers, and claim them.
 *     4. Add the ACLs of topics, so that no restored record is ever readable without them.
 *     5. Append the records, commit the groups' positions, and note in the claims that the topics are filled.
 *     6. Add all other ACLs. They come late, because they may deny this user the steps above.
 *     7. Open the topics.
 *     8. Raise ZooKeeper's epoch (ensemble-epoch.ts), and create the znodes of applications.
 *     9. Remove the markers.
 *
 * Invariants:
 * - A topic is claimed only while it is closed and empty, so all its records come from one backup.
 * - A topic that has been filled and opened is fully restored. A repeated restore changes neither that topic
 *   nor its groups' positions.
 * - If a topic was opened before it was filled, its restore is never resumed, because producers may have
 *   written at the offsets of the missing records.
 */
import { paths, readConfig } from '@vivarium/broker/metadata'
import { Admin, ServerError } from '@vivarium/kafka-client'
import { errorCode } from '@vivarium/kafka-protocol'
import { BackupError } from '../backup-error.ts'
import { type Connections, lockCluster, repositoryAccess } from '../connections.ts'
import { inParallel, smallTransfers } from '../parallel.ts'
import { forEachPartition } from '../repository/downloads.ts'
import { type Backup, partitionsOf, sizeOf } from '../repository/format.ts'
import { withLeasedBackup } from '../repository/leases.ts'
import { digestOf } from '../repository/object-names.ts'
import {
  gateConfig,
  intentOf,
  type RestoreMarkers,
  readRestoreMarkers,
  removeRestoreMarker,
  removeRestoreMarkers,
  writeRestoreMarker,
} from '../restore-markers.ts'
import { restoreApplications } from '../znodes/applications.ts'
import { configUpdate, patternOf } from '../znodes/entities.ts'
import { raiseEpoch } from './ensemble-epoch.ts'
import { EntityWriter } from './entity-writer.ts'
import { warnOfDeletedRecords } from './expired-records.ts'
import { restorePositions } from './positions.ts'
import { restorePartition } from './records.ts'
import { actionFor, isClosed, type RestorePlan, type TopicPlan } from './restore-plan.ts'

interface ClaimedTopic {
  plan: TopicPlan
  topic: string
  topicId: string
  isClosed: boolean
}

export function restoreBackup(connections: Connections, plan: RestorePlan): Promise<void> {
  const identity = [connections.cluster.clusterId, ...plan.topics.map(({ target }) => target.name)]
  const resumableAs = digestOf([Buffer.from(identity.join(' '))])
  return withLeasedBackup(repositoryAccess(connections), plan.backup.id, () => execute(connections, plan), {
    resumableAs,
  })
}

async function execute(
  connections: Connections,
  { backup, raisesEpoch, topics, configs, acls, applications }: RestorePlan,
): Promise<void> {
  const { cluster, reporter } = connections
  const entities = new EntityWriter(connections)
  const { ofTopics = [], others = [] } = Object.groupBy(acls, ({ path }) =>
    patternOf(path).type === 'Topic' ? 'ofTopics' : 'others',
  )
  await using lock = await lockCluster(connections)
  const markers = await readRestoreMarkers(connections)
  const recordIntent = (plan: TopicPlan) =>
    writeRestoreMarker(connections, intentOf(plan.target.name), originOf(backup, plan))
  await inParallel(topics, recordIntent, smallTransfers)
  // Check that we still hold the lock. If the lock was lost, a backup may have started before the restore
  // markers were written. A backup reads the markers only at its start, so it would save half-restored
  // topics.
  await lock.check()
  await entities.restoreConfigs(configs)

  const claimed: ClaimedTopic[] = []
  await inParallel(topics, async plan => {
    claimed.push(await claimTopic(connections, backup, plan, markers))
    await removeRestoreMarker(connections, intentOf(plan.target.name))
  })
  const closed = claimed.filter(topic => topic.isClosed)
  // Retention may have deleted restored records since the plan was made. Check for that before restoring the
  // ACLs, which may deny this user access to the topics.
  await warnOfDeletedRecords(
    connections,
    topics.filter(({ action }) => action === 'resume'),
  )
  await entities.restoreAcls(ofTopics)

  const partitions = closed.flatMap(target =>
    partitionsOf([target.plan.source]).map(saved => ({ ...saved, target })),
  )
  const onBytes = reporter.progress('Restored', sizeOf(partitions))
  await forEachPartition(partitions, (saved, worker) =>
    restorePartition(connections, saved, saved.target, { worker, onBytes }),
  )
  // Check that we still hold the lock. Otherwise another run of this restore may have finished, and we would
  // overwrite offsets that consumers have committed since.
  await lock.check()
  for (const target of closed) await restorePositions(cluster, target, target.plan.positions)
  const recordFilled = ({ plan, topicId }: ClaimedTopic) =>
    writeRestoreMarker(connections, topicId, originOf(backup, plan))
  await inParallel(closed, recordFilled, smallTransfers)

  await entities.restoreAcls(others)
  await inParallel(closed, topic => openTopic(connections, entities, topic))
  if (raisesEpoch) await raiseEpoch(connections, backup)
  await restoreApplications(connections, backup, applications)
  await removeRestoreMarkers(
    connections,
    claimed.map(({ topicId }) => topicId),
  )
}

const originOf = (backup: Backup, { source }: TopicPlan) => ({ backupId: backup.id, topicId: source.topicId })

/**
 * Creates the topic or closes it to producers, and marks it as being restored. Repeats the plan's checks,
 * because the cluster may have changed since the plan was made.
 */
async function claimTopic(
  connections: Connections,
  backup: Backup,
  plan: TopicPlan,
  markers: RestoreMarkers,
): Promise<ClaimedTopic> {
  const { cluster, reporter } = connections
  const { source, target } = plan
  const admin = new Admin(cluster)
  const resource = { type: 'topic', name: target.name } as const
  const configs: Record<string, string> = { ...target.configs, [gateConfig]: '0' }
  if (plan.action === 'create') await admin.createTopics([{ ...target, configs }])
  const found = (await cluster.retry(() => admin.describeTopics([target.name])))[0]!
  const claimed = { plan, topic: target.name, topicId: found.topicId }
  const decide = () => actionFor(connections, { backup, source, found, markers })
  const giveUp = async (problem: string): Promise<never> => {
    await removeRestoreMarker(connections, intentOf(target.name))
    throw new BackupError(problem)
  }

  const action = await decide()
  if (typeof action !== 'string') return giveUp(action.conflict)
  if (action === 'resume') {
    if (!(await isClosed(connections, target.name))) return { ...claimed, isClosed: false }
    // Apply the configuration again, because a resumed restore may have been given different overrides, such
    // as a longer retention.
    await admin.alterConfigs(resource, configs)
    return { ...claimed, isClosed: true }
  }

  const entries = await cluster.retry(() => admin.describeConfigs(resource))
  for (const { name, value } of entries) {
    if (name in configs || (source.retention[name] ?? value) === value) continue
    configs[name] = source.retention[name]!
    reporter.warn(
      `Topic ${target.name} gets ${name}=${configs[name]}, which was the default of the old cluster`,
    )
  }
  await admin.alterConfigs(resource, configs)
  if ((await decide()) !== 'fill') {
    const before = entries
      .filter(({ name }) => name in configs)
      .map(({ name, isOwn, value }) => [name, isOwn ? value : null])
    await admin.alterConfigs(resource, Object.fromEntries(before))
    return giveUp(
      `A client has just written to topic ${target.name}. Fix: stop that client, delete the topic, and restore again`,
    )
  }
  await writeRestoreMarker(connections, found.topicId, originOf(backup, plan), { isFilling: true })
  return { ...claimed, isClosed: true }
}

async function openTopic(
  { cluster }: Connections,
  entities: EntityWriter,
  { plan, topic, topicId }: ClaimedTopic,
): Promise<void> {
  const maxMessageBytes = plan.target.configs[gateConfig] ?? null
  const [current] = await cluster.topics([topic])
  if (current?.topicId !== topicId)
    throw new BackupError(`Topic ${topic} has been deleted during its restore`)
  try {
    await new Admin(cluster).alterConfigs({ type: 'topic', name: topic }, { [gateConfig]: maxMessageBytes })
  } catch (error) {
    if (!(error instanceof ServerError && error.code === errorCode.TOPIC_AUTHORIZATION_FAILED)) throw error
    // The ACLs that were just restored do not let this user alter the topic's configuration. Reopen the topic
    // by writing to ZooKeeper directly.
    const path = paths.config('topics', topic)
    await entities.update(path, present => {
      const { [gateConfig]: _closed, ...config } = readConfig(path, present)
      return configUpdate(
        path,
        maxMessageBytes === null ? config : { ...config, [gateConfig]: maxMessageBytes },
      )
    })
  }
}
