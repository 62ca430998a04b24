import { ZERO_UUID } from '@vivarium/kafka-protocol'
import { reportIfBug } from '@vivarium/platform/internal/base'
import { paths, readTopic, type TopicZnode, writeTopic } from '../metadata/zookeeper-layout.ts'
import { ControlBatch } from './control-batch.ts'
import type { ControlledPartition, ControllerContext } from './controller-context.ts'
import { children, type Deciding, read, visitAll, write } from './effects.ts'
import { bringOnline, cleanOnly } from './partition-states.ts'
import { moveReplicas, replicasOf } from './replica-states.ts'

/** Handles topics whose znodes have been created or removed, by a broker or by an old tool. */
export function* topicsChanged(context: ControllerContext): Deciding<void> {
  const names = new Set(yield* children(paths.topics, true))
  for (const name of context.topics.keys()) if (!names.has(name)) context.forgetTopic(name)
  const fresh = yield* loadTopics(
    context,
    [...names].filter(name => !context.topics.has(name)),
  )
  if (fresh.length > 0) {
    context.note(`New partitions: ${fresh.slice(0, 20).join(', ')}${fresh.length > 20 ? ', …' : ''}`)
  }
  yield* startPartitions(context, fresh)
}

/** Reads and watches topics, and gives an id to those without one. Returns their partitions. */
export function* loadTopics(
  context: ControllerContext,
  names: readonly string[],
): Deciding<ControlledPartition[]> {
  const znodes = yield* read(names.map(paths.topic), true)
  const loaded: { name: string; topic: TopicZnode }[] = []
  const load = ([at, name]: [number, string]) => {
    const znode = znodes[at]
    if (znode === null || znode === undefined) return
    try {
      loaded.push({ name, topic: readTopic(name, znode.data) })
    } catch (error) {
      reportIfBug(error)
      context.note(`Ignoring topic ${name}: ${(error as Error).message}`)
    }
  }
  yield* visitAll(names.entries(), load, () => loaded.at(-1)?.topic.partitions.size ?? 1)
  const named = loaded
    .filter(({ topic }) => topic.topicId === null || topic.topicId === ZERO_UUID)
    .map(entry => {
      entry.topic = { ...entry.topic, topicId: context.newTopicId() }
      return entry
    })
  yield* write(
    named.map(({ name, topic }) => ({
      op: 'set',
      path: paths.topic(name),
      data: writeTopic(topic),
      version: -1,
    })),
  )
  const fresh: ControlledPartition[][] = []
  yield* visitAll(
    loaded,
    ({ name, topic }) => fresh.push(context.assign(name, topic)),
    ({ topic }) => topic.partitions.size,
  )
  return fresh.flat()
}

/** Handles a change of a topic's znode, which usually means new partitions. */
export function* topicChanged(context: ControllerContext, name: string): Deciding<void> {
  const known = context.topics.get(name)
  if (known === undefined) return
  const [znode] = yield* read([paths.topic(name)], true)
  if (znode === null || znode === undefined) return
  const topic = readTopic(name, znode.data)
  const added = [...topic.partitions.keys()].filter(index => !known.partitions.has(index))
  if (added.length === 0) return
  if (context.isDeleting(name)) {
    context.note(`Removing the partitions added to ${name}, because it is being deleted`)
    const data = writeTopic(context.topicZnode(name)!)
    yield* write([{ op: 'set', path: paths.topic(name), data, version: -1 }])
    return
  }
  // Adopt only the new partitions. Only this controller may change the others.
  const fresh = context.assign(name, {
    topicId: topic.topicId,
    partitions: new Map(added.map(index => [index, topic.partitions.get(index)!])),
  })
  context.note(`New partitions: ${fresh.slice(0, 20).join(', ')}`)
  yield* startPartitions(context, fresh)
}

/** Starts replicas of new partitions and elects their leaders. */
function* startPartitions(
  context: ControllerContext,
  partitions: readonly ControlledPartition[],
): Deciding<void> {
  if (partitions.length === 0) return
  const batch = new ControlBatch(context)
  for (const partition of partitions) partition.status = 'new'
  yield* moveReplicas(context, batch, replicasOf(partitions), 'new')
  const outcomes = yield* bringOnline(context, batch, partitions, cleanOnly)
  for (const [partition, outcome] of outcomes) {
    if (outcome.kind === 'no-candidate') {
      context.note(`Partition ${partition} has no live replica among ${partition.replicas.join(',')}`)
    } else if (outcome.kind === 'failed') {
      context.note(`Could not start partition ${partition}: ${outcome.reason}`)
    }
  }
  yield* moveReplicas(context, batch, replicasOf(partitions), 'online')
  yield* batch.flush()
}
