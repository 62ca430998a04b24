import { reportIfBug } from '@vivarium/platform/internal/base'
import {
  paths,
  readFeature,
  readLogDirEvent,
  readPartitionList,
  writeFeature,
} from '../metadata/zookeeper-layout.ts'
import { readBrokers } from './broker-changes.ts'
import { ControlBatch } from './control-batch.ts'
import type { ControlledPartition, ControllerContext } from './controller-context.ts'
import { children, type Deciding, inSlices, read, select, visitAll, write } from './effects.ts'
import { elect } from './elections.ts'
import { adopt, bringAllOnline, bringOnline, cleanOnly } from './partition-states.ts'
import { renewReassignments, resumeReassignments } from './reassignment.ts'
import {
  moveReplicas,
  noteLosses,
  noteLoweredMinIsr,
  type Replica,
  removeFromIsr,
  replicasOf,
} from './replica-states.ts'
import { ReplicaSurvey } from './replica-survey.ts'
import { loadTopics } from './topic-changes.ts'
import { deletionsRequested, markForDeletion, retryDeletions } from './topic-deletion.ts'

/**
 * Controller failover: a newly elected controller reads the cluster from ZooKeeper and updates the brokers,
 * in the same order of steps as Apache Kafka's controller.
 */
export function* takeOver(context: ControllerContext): Deciding<void> {
  yield* enableFeatures(context)
  yield* clearNotifications(paths.logDirEvents)
  yield* clearNotifications(paths.isrChanges)
  for (const [id, broker] of yield* readBrokers(context)) context.brokers.set(id, broker)
  const topics = yield* children(paths.topics, true)
  yield* loadTopics(context, topics)
  const doubtful: DoubtfulReplicas = { unfit: [], gone: [], restarted: [] }
  yield* inSlices([...context.partitions()], partitions => loadStates(context, partitions, doubtful))
  context.hasFreshStates = true
  // Brokers must know each other's addresses before LeaderAndIsr tells them whom to follow.
  const metadata = new ControlBatch(context)
  metadata.addMetadata([])
  yield* metadata.flush()
  context.derivesMinIsr = context.brokers.values().every(broker => broker.derivesMinIsr)
  // Mark topics that are being deleted first, so that no leaders are elected for them.
  const marked = yield* children(paths.deleteTopics)
  if (context.settings.deleteTopicEnable) yield* markForDeletion(context, marked)
  // The last member stays in the ISR, so first remove those that are least fit to lead.
  yield* removeFromIsr(context, doubtful.unfit)
  yield* removeFromIsr(context, doubtful.gone)
  yield* removeFromIsr(context, doubtful.restarted)
  // The brokers get these changes with their roles, below.
  yield* noteLosses(context, new ControlBatch(context), doubtful.unfit)
  yield* noteLoweredMinIsr(context, new ControlBatch(context), context.partitions())
  yield* renewReassignments(context)
  yield* replaceLeaders(context)
  // All metadata is sent once, together with the first roles.
  const hasRoles = context.partitions().some(({ leadership }) => leadership !== null)
  const batch = new ControlBatch(context)
  if (hasRoles) batch.addAllMetadata()
  yield* startReplicas(context, batch)
  if (!hasRoles) batch.addAllMetadata()
  yield* startPartitions(context, batch)
  context.hasFreshStates = false
  yield* resumeReassignments(context)
  for (const topic of context.deleting) {
    const isBlocked = context
      .partitionsOf(topic)
      .some(partition => partition.replicas.some(broker => !context.isOnline(partition, broker)))
    if (isBlocked) context.ineligibleForDeletion.add(topic)
  }
  yield* deletionsRequested(context)
  yield* preferredElectionRequested(context)
}

function* enableFeatures(context: ControllerContext): Deciding<void> {
  const version = context.settings.protocol.has('featureZnodeV2') ? 2 : 1
  const [znode] = yield* read([paths.feature])
  if (znode === null || znode === undefined) {
    yield* write([{ op: 'create', path: paths.feature, data: writeFeature({}, version) }])
    return
  }
  const present = readFeature(znode.data)
  const wanted = writeFeature(present.features, version)
  if (present.status === 1 && present.version === version) return
  yield* write([{ op: 'set', path: paths.feature, data: wanted, version: znode.version }])
}

function* clearNotifications(parent: string): Deciding<void> {
  const names = yield* children(parent, true)
  yield* write(names.map(name => ({ op: 'delete', path: `${parent}/${name}`, version: -1 })))
}

/** Replicas that are in sync or eligible according to ZooKeeper, but must be removed there. */
interface DoubtfulReplicas {
  /**
   * The replicas that may have lost records that other replicas still have. The list also contains replicas
   * that are no longer assigned to their partition, if the previous controller stopped before it had finished
   * removing them.
   */
  unfit: Replica[]
  /** Their brokers are down. */
  gone: Replica[]
  /**
   * Replicas whose brokers registered after the partition state was written, so no controller has handled
   * their restart. These replicas still have every record.
   */
  restarted: Replica[]
}

/** Reads the states of partitions, and adds their doubtful replicas to `doubtful`. */
function* loadStates(
  context: ControllerContext,
  partitions: readonly ControlledPartition[],
  doubtful: DoubtfulReplicas,
): Deciding<void> {
  const states = yield* read(partitions.map(({ topic, index }) => paths.partitionState(topic, index)))
  for (const [at, partition] of partitions.entries()) {
    const znode = states[at] ?? null
    if (znode === null) continue
    const problem = adopt(context, partition, znode)
    if (problem !== null) context.note(`Partition ${partition} is ignored: ${problem}`)
    const { leader, leaderEpoch = 0, isr = [], eligibleLeaders = [] } = partition.leadership ?? {}
    // The previous controller may have been waiting for the replicas, and its survey is lost.
    if (leader === -1) partition.survey = new ReplicaSurvey(leaderEpoch)
    for (const id of [...isr, ...eligibleLeaders]) {
      const broker = context.brokers.get(id)
      const replica = { partition, broker: id }
      if (broker?.mayLackRecords || !partition.replicas.includes(id)) doubtful.unfit.push(replica)
      else if (broker === undefined) doubtful.gone.push(replica)
      else if (broker.epoch > Number(znode.mzxid)) doubtful.restarted.push(replica)
      else continue
      if (id === leader) partition.status = 'offline'
    }
  }
}

/**
 * Elects new leaders for partitions whose leader is gone. This runs before any metadata is sent, because a
 * client that finds a partition without a leader may back off for seconds.
 */
function* replaceLeaders(context: ControllerContext): Deciding<void> {
  const leaderless = yield* select(context.partitions(), partition => {
    const { topic, leadership } = partition
    return (
      leadership !== null && !context.isDeleting(topic) && !context.isOnline(partition, leadership.leader)
    )
  })
  for (const partition of leaderless) partition.status = 'offline'
  yield* bringOnline(context, new ControlBatch(context), leaderless, cleanOnly)
}

function* startReplicas(context: ControllerContext, batch: ControlBatch): Deciding<void> {
  const offline: Replica[] = []
  yield* inSlices([...context.partitions()], function* (partitions) {
    const online: Replica[] = []
    for (const replica of replicasOf(partitions)) {
      const { partition, broker } = replica
      partition.replicaStatus.set(broker, 'offline')
      if (context.isOnline(partition, broker)) online.push(replica)
      else offline.push(replica)
    }
    yield* moveReplicas(context, batch, online, 'online')
  })
  batch.nameAllOf(context.brokers.keys())
  yield* moveReplicas(context, batch, offline, 'offline')
  yield* batch.flush()
}

function* startPartitions(context: ControllerContext, batch: ControlBatch): Deciding<void> {
  yield* visitAll(context.partitions(), partition => {
    const { leadership } = partition
    if (leadership === null) partition.status = 'new'
    else partition.status = context.isOnline(partition, leadership.leader) ? 'online' : 'offline'
  })
  yield* bringAllOnline(context, batch)
  yield* batch.flush()
}

/** Handles a request for preferred elections that an old tool has written to ZooKeeper. */
export function* preferredElectionRequested(context: ControllerContext): Deciding<void> {
  const path = paths.preferredReplicaElection
  const [znode] = yield* read([path], true)
  if (znode === null || znode === undefined) return
  let partitions: ControlledPartition[] = []
  try {
    partitions = readPartitionList(path, znode.data).flatMap(({ topic, partition }) => {
      const known = context.partition(topic, partition)
      return known === null ? [] : [known]
    })
  } catch (error) {
    reportIfBug(error)
    context.note((error as Error).message)
  }
  yield* elect(context, partitions, 'preferred')
  yield* write([{ op: 'delete', path, version: -1 }])
}

/** Handles notifications from brokers older than 2.7, which change the ISR in ZooKeeper themselves. */
export function* isrsChanged(context: ControllerContext): Deciding<void> {
  const names = yield* children(paths.isrChanges, true)
  const notices = names.map(name => `${paths.isrChanges}/${name}`)
  const znodes = yield* read(notices)
  const changed = new Set<ControlledPartition>()
  for (const [at, path] of notices.entries()) {
    const znode = znodes[at]
    if (znode === null || znode === undefined) continue
    try {
      for (const { topic, partition } of readPartitionList(path, znode.data)) {
        const known = context.partition(topic, partition)
        if (known !== null) changed.add(known)
      }
    } catch (error) {
      reportIfBug(error)
      context.note((error as Error).message)
    }
  }
  const partitions = [...changed]
  const states = yield* read(partitions.map(({ topic, index }) => paths.partitionState(topic, index)))
  for (const [at, partition] of partitions.entries()) adopt(context, partition, states[at] ?? null)
  const batch = new ControlBatch(context)
  batch.addMetadata(partitions)
  yield* batch.flush()
  yield* resumeReassignments(context, partitions)
  yield* write(notices.map(path => ({ op: 'delete', path, version: -1 })))
}

/**
 * Handles log directory failure notifications. Sends the affected broker a LeaderAndIsr request for all its
 * replicas, because the response shows which replicas have failed.
 */
export function* logDirsFailed(context: ControllerContext): Deciding<void> {
  const names = yield* children(paths.logDirEvents, true)
  const notices = names.map(name => `${paths.logDirEvents}/${name}`)
  const znodes = yield* read(notices)
  const batch = new ControlBatch(context)
  const deleting = new Set<string>()
  for (const [at, path] of notices.entries()) {
    const znode = znodes[at]
    if (znode === null || znode === undefined) continue
    try {
      const broker = readLogDirEvent(path, znode.data)
      for (const partition of context.partitionsOn(broker)) {
        if (context.isDeleting(partition.topic)) {
          // This replica gets no role, so only another attempt to delete it can show whether it has recovered.
          context.failedReplicas.get(broker)?.delete(partition)
          deleting.add(partition.topic)
        } else if (partition.leadership !== null) {
          batch.addLeaderAndIsr([broker], partition, false)
        }
      }
    } catch (error) {
      reportIfBug(error)
      context.note((error as Error).message)
    }
  }
  yield* batch.flush()
  if (deleting.size > 0) yield* retryDeletions(context, deleting)
  yield* write(notices.map(path => ({ op: 'delete', path, version: -1 })))
}
