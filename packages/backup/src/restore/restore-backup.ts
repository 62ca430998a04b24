import { Admin } from '@vivarium/kafka-client'
import { BatchCursor, buildBatch } from '@vivarium/kafka-protocol'
import { headerAt, restoreRecords, sealBatch, writeInt64 } from '@vivarium/kafka-protocol/internal'
import { BackupError } from '../backup-error.ts'
import { atLeader, checked, ifMissing, inParallel } from '../common.ts'
import { type Connections, createAdminZnode, lockCluster } from '../connections.ts'
import { type Backup, partitionsOf, sizeOf } from '../repository/format.ts'
import { kindOf, restoreApplications, restoreEntities } from '../znodes/kafka-znodes.ts'
import { restorePositions } from './positions.ts'
import { actionFor, originOf, type RestorePlan, restorePath, type TopicPlan } from './restore-plan.ts'

/** While this is 0, brokers refuse the records of producers, and accept those of a restore. */
const gate = 'max.message.bytes'
/** No cluster ever hands out producer ids from here on. */
const retiredProducerIds = 2 ** 52

type Target = { topic: string; topicId: string }

/** Executes a plan. Every step can be repeated, so after an interruption the same command continues. */
export async function restoreBackup(
  connections: Connections,
  { backup, isWhole, topics }: RestorePlan,
): Promise<void> {
  const { cluster, zk, chroot, repository, reporter } = connections
  const admin = new Admin(cluster)
  await using _lock = await lockCluster(connections)
  const znodes = Object.groupBy(isWhole ? await repository.znodesOf(backup) : [], ({ path }) =>
    kindOf(path, backup.chroot),
  )
  const entities = (kind: 'config' | 'acl') =>
    (znodes[kind] ?? []).map(znode => ({ ...znode, path: znode.path.slice(backup.chroot.length) }))
  await restoreEntities(connections, entities('config'))

  const targets = new Map<TopicPlan, Target & { isClosed: boolean }>()
  await inParallel(topics, async plan => targets.set(plan, await prepareTopic(connections, backup, plan)))
  const closed = [...targets].filter(([, { isClosed }]) => isClosed)
  const tasks = closed.flatMap(([{ source }, target]) =>
    partitionsOf([source]).map(saved => ({ saved, target })),
  )
  const onBytes = reporter.progress('Restored', sizeOf(tasks.map(({ saved }) => saved)))
  await inParallel(tasks, ({ saved, target }, worker) =>
    restorePartition(connections, saved, target, { worker, onBytes }),
  )
  for (const [{ positions }, target] of closed) await restorePositions(cluster, target, positions)
  await inParallel(closed, ([{ target }]) =>
    admin.alterConfigs({ type: 'topic', name: target.name }, { [gate]: target.configs[gate] ?? null }),
  )

  // ACLs come after the topics, because they may lock this user out.
  await restoreEntities(connections, entities('acl'))
  await restoreApplications(connections, znodes.application ?? [])
  for (const { topicId } of targets.values())
    await zk.retry(() => zk.delete(restorePath(chroot, topicId))).catch(ifMissing)
}

/** Creates a topic that is closed to producers. One that an interrupted restore has opened again is complete. */
async function prepareTopic(connections: Connections, backup: Backup, { source, target, action }: TopicPlan) {
  const { cluster, chroot, reporter } = connections
  const admin = new Admin(cluster)
  const resource = { type: 'topic', name: target.name } as const
  const configs: Record<string, string> = { ...target.configs, [gate]: '0' }
  if (action === 'create') await admin.createTopics([{ ...target, configs }])
  const found = (await cluster.retry(() => admin.describeTopics([target.name])))[0]!
  const prepared = { topic: target.name, topicId: found.topicId }
  const entries = await admin.describeConfigs(resource)
  if (action === 'resume')
    return { ...prepared, isClosed: entries.some(({ name, value }) => name === gate && value === '0') }
  for (const { name, value } of entries) {
    if (name in configs || (source.retention[name] ?? value) === value) continue
    configs[name] = source.retention[name]!
    reporter.warn(
      `Topic ${target.name} gets ${name}=${configs[name]}, which was the default of the old cluster`,
    )
  }
  await admin.alterConfigs(resource, configs)
  if ((await actionFor(connections, backup, source, found)) === null) {
    const before = entries
      .filter(({ name }) => name in configs)
      .map(one => [one.name, one.isOwn ? one.value : null])
    await admin.alterConfigs(resource, Object.fromEntries(before))
    throw new BackupError(
      `A client has just written to topic ${target.name}. Fix: stop it, delete the topic, and restore again`,
    )
  }
  await createAdminZnode(connections, restorePath(chroot, found.topicId), originOf(backup, source))
  return { ...prepared, isClosed: true }
}

async function restorePartition(
  { cluster, repository, throttle }: Connections,
  saved: ReturnType<typeof partitionsOf>[number],
  { topic, topicId }: Target,
  { worker, onBytes }: { worker: number; onBytes(count: number): void },
): Promise<void> {
  const { partition, startOffset: logStartOffset, endOffset } = saved
  if (endOffset === 0) return
  let restoredOffset = 0
  const send = (batches: Buffer, isLast = false) =>
    atLeader(cluster, { topic, partition }, async leader => {
      const request = { topicId, partition, logStartOffset, restoredOffset, batches, isLast }
      const answer = await cluster.broker(leader, restoreRecords, request, { lane: `fetch ${worker}` })
      restoredOffset = checked(answer, `Restoring ${topic}-${partition}`).logEndOffset
    })
  await send(Buffer.alloc(0))
  for (const segment of saved.segments) {
    if (segment.endOffset > restoredOffset) {
      await throttle.take(segment.sizeBytes)
      await send(retireProducers(await repository.batchesOf(saved, segment)))
    }
    onBytes(segment.sizeBytes)
  }
  await send(restoredOffset < endOffset ? emptyBatchAt(endOffset - 1) : Buffer.alloc(0), true)
}

/** Changes the producer ids in place. A live producer with the same id would have its first batches dropped as duplicates. */
function retireProducers(batches: Buffer): Buffer {
  for (const batch = new BatchCursor(batches); batch.next(); ) {
    if (batch.isLegacy || batch.producerId < 0 || batch.producerId >= retiredProducerIds) continue
    writeInt64(batches, retiredProducerIds + batch.producerId, batch.start + headerAt.producerId)
    sealBatch(batches.subarray(batch.start, batch.position))
  }
  return batches
}

/** Keeps the log end offset of a partition whose last records compaction has removed. */
function emptyBatchAt(baseOffset: number): Buffer {
  const batch = buildBatch({ records: [], baseOffset })
  batch.writeInt32BE(0, headerAt.lastOffsetDelta)
  return sealBatch(batch)
}
