/**
 * Takes a stopped stream application back to a backup, which has its changelogs, repartition topics and offsets as of
 * one cut.
 *
 *     1. Create the marker, a topic whose name has the backup's id. While it exists, the application refuses to start.
 *     2. Delete the application's other internal topics.
 *     3. Restore those that the backup has, with the application's offsets in them.
 *     4. Give the descriptions of the stores the ids of the new topics.
 *     5. Set the offsets in the inputs.
 *     6. Delete the marker.
 *
 * Invariants:
 * - Nothing changes before the backup is verified, and no other topic or group ever changes.
 * - A repeated rewind begins with step 1 again, so it does not matter where the last one was interrupted.
 * - Every internal topic gets a new id, from which the instances see that their state folders are stale.
 */
import { Admin, type Cluster, Producer, readTopics } from '@vivarium/kafka-client'
import { commitOffsets } from '@vivarium/kafka-client/internal'
import { descriptionsTopicOf, rewindMarkerOf } from '@vivarium/streams/internal'
import { type Connections, lockCluster, repositoryAccess } from '../connections.ts'
import { chunksOf } from '../parallel.ts'
import { withLeasedBackup } from '../repository/leases.ts'
import { digestOf } from '../repository/object-names.ts'
import { restoreBackup } from '../restore/restore-backup.ts'
import { removeRestoreMarkers } from '../restore-markers.ts'
import { checkStopped, type RewindPlan } from './rewind-plan.ts'

/** The coordinator writes a request as one batch of at most 1 MB, and an offset has up to 4 KB of metadata. */
const offsetsPerRequest = 200

export function rewindApplication(connections: Connections, plan: RewindPlan): Promise<void> {
  const resumableAs = digestOf([Buffer.from(`rewind ${plan.applicationId}`)])
  return withLeasedBackup(repositoryAccess(connections), plan.backup.id, () => execute(connections, plan), {
    resumableAs,
  })
}

async function execute(connections: Connections, plan: RewindPlan): Promise<void> {
  const { cluster } = connections
  const { applicationId: groupId, backup, restored, commits, uncommitted } = plan
  const admin = new Admin(cluster)
  const marker = rewindMarkerOf(groupId, backup.id)
  await discardState(connections, plan, marker)
  const applications = { missing: [], existing: [], skippedChroots: [] }
  await restoreBackup(connections, {
    backup,
    isWhole: false,
    raisesEpoch: false,
    topics: restored,
    configs: [],
    acls: [],
    applications,
  })
  await renewDescriptions(cluster, plan)
  for (const chunk of chunksOf(commits, offsetsPerRequest)) await commitOffsets(cluster, chunk, { groupId })
  if (uncommitted.length > 0) await admin.deleteConsumerGroupOffsets(groupId, uncommitted)
  await admin.deleteTopics([marker])
}

async function discardState(
  connections: Connections,
  { applicationId, deleted }: RewindPlan,
  marker: string,
): Promise<void> {
  const { cluster } = connections
  const admin = new Admin(cluster)
  // The lock keeps a running backup, or another run of this rewind, from losing its topics.
  await using _lock = await lockCluster(connections)
  // An instance may have started while the backup was verified.
  await checkStopped(cluster, applicationId)
  await admin.createTopics([{ name: marker, partitions: 1 }])
  const topics = await cluster.refresh(deleted.filter(name => name !== marker))
  await admin.deleteTopics(topics.map(({ name }) => name))
  // An interrupted run has left its claims on these topics.
  await removeRestoreMarkers(
    connections,
    topics.map(({ topicId }) => topicId),
  )
}

/** A description is void for a topic with another id. The next deployment could then misread the restored state. */
async function renewDescriptions(cluster: Cluster, { applicationId, restored }: RewindPlan): Promise<void> {
  const topic = descriptionsTopicOf(applicationId)
  const created = await cluster.refresh(restored.map(({ source }) => source.name))
  const idOf = new Map(created.map(({ name, topicId }) => [name, topicId]))
  if (!idOf.has(topic)) return
  const newIds = new Map(restored.map(({ source }) => [source.topicId, idOf.get(source.name)!]))
  const renew = (_field: string, value: unknown) => newIds.get(value as string) ?? value
  const latest = new Map<string, Buffer | null>()
  for await (const records of readTopics(cluster, [{ topic }], { untilEnd: true }))
    for (const { key, value } of records) latest.set(`${key}`, value)
  await using producer = new Producer(cluster)
  await producer.send(
    Array.from(latest, ([key, value]) => ({
      topic,
      key,
      value: value && JSON.stringify(JSON.parse(`${value}`, renew)),
    })),
  )
}
