import { type KeptTopic, keptTopicPath, keptTopicsPath } from '../metadata/kept-topic-znode.ts'
import { paths, readConfig } from '../metadata/zookeeper-layout.ts'
import { ControlBatch } from './control-batch.ts'
import type { ControlledPartition, ControllerContext } from './controller-context.ts'
import { children, type Deciding, read, type SingleWrite, write, znodeCode } from './effects.ts'
import { removeFromRequest } from './reassignment.ts'
import { moveReplicas, type Replica, replicasOf } from './replica-states.ts'

/**
 * Deletes topics. All brokers first delete their replicas, then the controller deletes the topic's znodes. While one of the
 * brokers is unreachable, the topic waits.
 */

/** Handles requests to delete topics, which are the children of `/admin/delete_topics`. */
export function* deletionsRequested(context: ControllerContext, watch = true): Deciding<void> {
  const requested = yield* children(paths.deleteTopics, watch)
  const unknown = requested.filter(topic => !context.topics.has(topic))
  const dropped = context.settings.deleteTopicEnable ? unknown : requested
  yield* write(dropped.map(topic => ({ op: 'delete', path: paths.deleteTopic(topic), version: -1 })))
  if (!context.settings.deleteTopicEnable) return
  yield* markForDeletion(context, requested)
  yield* resumeDeletions(context)
}

export function* markForDeletion(context: ControllerContext, topics: readonly string[]): Deciding<void> {
  for (const topic of topics) {
    if (!context.topics.has(topic) || context.isDeleting(topic)) continue
    const problem = yield* keep(context, topic)
    if (problem !== null) context.note(`The deleted topic ${topic} is not kept, because ${problem}`)
    context.deleting.add(topic)
  }
}

/** An undelete creates two znodes for each partition in one transaction, which ZooKeeper limits to 1 MB. */
const maxKeptPartitions = (name: string) => Math.floor(900_000 / (2 * name.length + 320))

/** Stores what an undelete needs, before the deletion shrinks the ISRs. Returns the reason if it cannot. */
function* keep(context: ControllerContext, name: string): Deciding<string | null> {
  const keeping = context.settings.keeping?.()
  if (keeping === undefined || keeping.retentionMs === 0) return null
  const [request, config] = yield* read([paths.deleteTopic(name), paths.config('topics', name)])
  // An earlier controller has kept it, and it may have been purged since.
  if (String(request?.data) === 'kept') return null
  if (!keeping.isSupported) return 'not every broker has vivarium.deleted.topic.retention.ms'
  const partitions = context.partitionsOf(name).sort((a, b) => a.index - b.index)
  if (partitions.length > maxKeptPartitions(name)) return `it has over ${maxKeptPartitions(name)} partitions`
  const kept: KeptTopic = {
    version: 1,
    name,
    topicId: context.topics.get(name)!.topicId,
    deletedMs: keeping.nowMs,
    expiresMs: Math.min(keeping.nowMs + keeping.retentionMs, Date.UTC(9999, 0)),
    config: readConfig(paths.config('topics', name), config?.data ?? null),
    partitions: partitions.map(({ replicas, leadership }) => ({
      replicas,
      isr: leadership?.isr ?? replicas,
      leaderEpoch: leadership?.leaderEpoch ?? 0,
    })),
  }
  const [, created] = yield* write([
    { op: 'create', path: keptTopicsPath, data: null },
    { op: 'create', path: keptTopicPath(kept.topicId), data: JSON.stringify(kept) },
    { op: 'set', path: paths.deleteTopic(name), data: 'kept', version: -1 },
  ])
  const { code } = created!
  return code === znodeCode.OK || code === znodeCode.NODEEXISTS ? null : `ZooKeeper returned ${code}`
}

/** Retries topic deletions after a broker has come back. */
export function* retryDeletions(context: ControllerContext, topics: Iterable<string>): Deciding<void> {
  for (const topic of topics) context.ineligibleForDeletion.delete(topic)
  yield* resumeDeletions(context)
}

/** Handles a broker's response: it has deleted replicas, or failed to. */
export function* replicasRemoved(
  context: ControllerContext,
  broker: number,
  removed: readonly ControlledPartition[],
  failed: readonly ControlledPartition[],
): Deciding<void> {
  const batch = new ControlBatch(context)
  const isAwaited = (partition: ControlledPartition) => partition.statusOf(broker) === 'deletion-started'
  const replicas = (partitions: readonly ControlledPartition[]): Replica[] =>
    partitions.filter(isAwaited).map(partition => ({ partition, broker }))
  const stuck = replicas(failed)
  yield* moveReplicas(context, batch, stuck, 'deletion-ineligible')
  for (const { partition } of stuck) context.ineligibleForDeletion.add(partition.topic)
  yield* moveReplicas(context, batch, replicas(removed), 'deletion-successful')
  yield* batch.flush()
  yield* resumeDeletions(context)
}

/** Takes the next possible step for each topic that is being deleted. */
export function* resumeDeletions(context: ControllerContext): Deciding<void> {
  const eligible: string[] = []
  for (const topic of [...context.deleting]) {
    const partitions = context.partitionsOf(topic)
    const statuses = replicasOf(partitions).map(({ partition, broker }) => partition.statusOf(broker))
    if (statuses.every(status => status === 'deletion-successful')) {
      yield* completeDeletion(context, topic)
      continue
    }
    const isUnderWay = statuses.includes('deletion-started')
    if (isUnderWay || context.ineligibleForDeletion.has(topic)) continue
    if (statuses.includes('deletion-ineligible')) {
      const batch = new ControlBatch(context)
      const again = replicasOf(partitions).filter(
        ({ partition, broker }) => partition.statusOf(broker) === 'deletion-ineligible',
      )
      yield* moveReplicas(context, batch, again, 'offline')
      yield* batch.flush()
    }
    eligible.push(topic)
  }
  if (eligible.length > 0) yield* beginDeletion(context, eligible)
}

function* beginDeletion(context: ControllerContext, topics: readonly string[]): Deciding<void> {
  const partitions = topics.flatMap(topic => context.partitionsOf(topic))
  for (const topic of topics) {
    if (context.deletionStarted.has(topic)) continue
    for (const partition of context.partitionsOf(topic)) partition.status = 'non-existent'
    context.deletionStarted.add(topic)
  }
  const metadata = new ControlBatch(context)
  metadata.addMetadata(partitions)
  yield* metadata.flush()

  const remaining = replicasOf(partitions).filter(
    ({ partition, broker }) => partition.statusOf(broker) !== 'deletion-successful',
  )
  const reachable = remaining.filter(({ partition, broker }) => context.isOnline(partition, broker))
  const unreachable = remaining.filter(({ partition, broker }) => !context.isOnline(partition, broker))
  const batch = new ControlBatch(context)
  for (const { partition, broker } of unreachable) {
    partition.replicaStatus.set(broker, 'deletion-ineligible')
    context.ineligibleForDeletion.add(partition.topic)
  }
  yield* moveReplicas(context, batch, reachable, 'offline')
  yield* batch.flush()
  yield* moveReplicas(context, batch, reachable, 'deletion-started')
  yield* batch.flush()
}

/**
 * Deletes the topic's znodes. Topic, configuration and request are deleted in one transaction. So a new topic of that name
 * inherits nothing, and a crash leaves nothing half done.
 */
function* completeDeletion(context: ControllerContext, topic: string): Deciding<void> {
  for (let round = 0; round < 5; round++) {
    const indexes = yield* children(paths.partitions(topic))
    const writes: SingleWrite[] = []
    for (const index of indexes) {
      const path = `${paths.partitions(topic)}/${index}`
      writes.push({ op: 'delete', path: `${path}/state`, version: -1 }, { op: 'delete', path, version: -1 })
    }
    const last = [
      paths.partitions(topic),
      paths.topic(topic),
      paths.config('topics', topic),
      paths.deleteTopic(topic),
    ]
    const there = yield* read(last)
    const ends: SingleWrite[] = last
      .filter((_, at) => there[at] !== null)
      .map(path => ({ op: 'delete', path, version: -1 }))
    if (ends.length === 0) break
    const results = yield* write([...writes, { op: 'all', path: paths.topic(topic), writes: ends }])
    if (results.at(-1)!.code === znodeCode.OK) break
    if (round === 4) {
      context.note(
        `Could not delete the znodes of topic ${topic} (ZooKeeper returned ${results.at(-1)!.code})`,
      )
      return
    }
  }
  for (const { isReassigning, index } of context.partitionsOf(topic))
    if (isReassigning) yield* removeFromRequest(topic, index)
  context.note(`Deletion of topic ${topic} successfully completed`)
  context.forgetTopic(topic)
}
