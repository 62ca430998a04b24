import { reportIfBug } from '@vivarium/platform/internal/base'
import { readSuspicion, suspicionPath } from '../metadata/suspicion-znode.ts'
import { paths, readBroker } from '../metadata/zookeeper-layout.ts'
import { ControlBatch } from './control-batch.ts'
import {
  type ControlledPartition,
  type ControllerContext,
  type LiveBroker,
  liveBroker,
} from './controller-context.ts'
import { children, type Deciding, read, visitAll } from './effects.ts'
import { bringAllOnline } from './partition-states.ts'
import { resumeReassignments } from './reassignment.ts'
import { moveReplicas, noteLosses, noteLoweredMinIsr, type Replica } from './replica-states.ts'
import { retryDeletions } from './topic-deletion.ts'

/**
 * Handles brokers that have registered, disappeared, been fenced, or restarted so fast that only their epoch
 * has changed.
 */
export function* brokersChanged(context: ControllerContext): Deciding<void> {
  const fencedBefore = [...context.fenced.keys()]
  const registered = yield* readBrokers(context)
  const expired = fencedBefore.filter(id => !context.fenced.has(id) && !registered.has(id))
  const gone = [...context.brokers.keys()].filter(id => !registered.has(id))
  const fresh = [...registered.values()].filter(({ id }) => !context.brokers.has(id))
  const bounced = [...registered.values()].filter(({ id, epoch }) => {
    const known = context.brokers.get(id)
    return known !== undefined && known.epoch < epoch
  })
  if (gone.length + fresh.length + bounced.length === 0) return yield* electWithout(context, expired)
  context.note(
    `Newly added brokers: ${fresh.map(({ id }) => id).join(',')}, deleted brokers: ${gone.join(',')}, bounced brokers: ${bounced.map(({ id }) => id).join(',')}, all live brokers: ${[...registered.keys()].join(',')}`,
  )
  const derivesMinIsr = registered.values().every(broker => broker.derivesMinIsr)
  if (context.derivesMinIsr && !derivesMinIsr) yield* stopDerivingMinIsr(context)
  // The last member of an ISR is never removed, so the order of removal decides which replica stays. First
  // remove the restarted brokers that may have lost records, then the brokers that are down, and last the
  // restarted brokers that have all their records.
  const backWith = (isLoss: boolean) =>
    bounced.filter(({ mayLackRecords }) => mayLackRecords === isLoss).map(({ id }) => id)
  const failed = [...backWith(true), ...gone, ...backWith(false)]
  for (const id of failed) context.brokers.delete(id)
  for (const broker of bounced) context.returning.set(broker.id, broker)
  if (failed.length > 0) yield* brokersFailed(context, failed)
  context.returning.clear()
  const started = [...fresh, ...bounced]
  for (const broker of started) context.brokers.set(broker.id, broker)
  if (started.length > 0) {
    yield* brokersStarted(
      context,
      started.map(({ id }) => id),
    )
  }
  context.derivesMinIsr = derivesMinIsr
}

/** Leaders lower their minimum as soon as they hear of an older broker, so the eligible replicas must go first. */
function* stopDerivingMinIsr(context: ControllerContext): Deciding<void> {
  context.derivesMinIsr = false
  const batch = new ControlBatch(context)
  yield* noteLoweredMinIsr(context, batch, context.partitions())
  yield* batch.flush()
}

/** Holds the elections that had to wait until the sessions of these fenced brokers expired. */
function* electWithout(context: ControllerContext, expired: readonly number[]): Deciding<void> {
  if (expired.length === 0) return
  const batch = new ControlBatch(context)
  yield* bringAllOnline(context, batch)
  yield* batch.flush()
}

/**
 * Reads and watches the registrations of all brokers. Invalid registrations are logged and skipped. Fenced
 * brokers are omitted from the result.
 */
export function* readBrokers(context: ControllerContext): Deciding<Map<number, LiveBroker>> {
  const ids = (yield* children(paths.brokerIds, true))
    .filter(name => /^\d+$/.test(name))
    .map(Number)
    .sort((a, b) => a - b)
  const znodes = yield* read(ids.map(paths.broker), true)
  const brokers = new Map<number, LiveBroker>()
  for (const [at, id] of ids.entries()) {
    const znode = znodes[at]
    if (znode === null || znode === undefined || znode.data === null) continue
    try {
      brokers.set(id, liveBroker(id, znode.czxid, readBroker(id, znode.data)))
    } catch (error) {
      reportIfBug(error)
      context.note(`Ignoring broker ${id}: ${(error as Error).message}`)
    }
  }
  yield* updateFenced(context, [...brokers.values()])
  for (const id of context.fenced.keys()) brokers.delete(id)
  return brokers
}

/** Reads and watches the suspicions of these brokers. A fence lasts as long as the registration. */
function* updateFenced(context: ControllerContext, registered: readonly LiveBroker[]): Deciding<void> {
  const { fenced } = context
  const epochs = new Map(registered.map(({ id, epoch }) => [id, epoch]))
  for (const [id, epoch] of fenced) if (epochs.get(id) !== epoch) fenced.delete(id)
  const znodes = yield* read([...epochs.keys()].map(suspicionPath), true)
  for (const [at, { id, epoch }] of registered.entries()) {
    const znode = znodes[at] ?? null
    if (znode === null || fenced.has(id)) continue
    try {
      const { state, brokerEpoch } = readSuspicion(id, znode.data)
      if (state !== 'fenced' || brokerEpoch !== epoch) continue
      fenced.set(id, epoch)
      context.note(`Broker ${id} is fenced, and counts as gone until it registers again`)
    } catch (error) {
      reportIfBug(error)
      context.note(`Ignoring the suspicion of broker ${id}: ${(error as Error).message}`)
    }
  }
}

/** Handles new addresses in a broker's registration. */
export function* brokerChanged(context: ControllerContext, id: number): Deciding<void> {
  const [znode] = yield* read([paths.broker(id)], true)
  const known = context.brokers.get(id)
  if (known === undefined || znode === null || znode === undefined || znode.data === null) return
  const broker = liveBroker(id, znode.czxid, readBroker(id, znode.data))
  // brokersChanged handles new registrations.
  if (broker.epoch !== known.epoch) return
  if (JSON.stringify(broker) === JSON.stringify(known)) return
  context.brokers.set(id, broker)
  const batch = new ControlBatch(context)
  batch.addMetadata([])
  yield* batch.flush()
}

function* brokersStarted(context: ControllerContext, ids: readonly number[]): Deciding<void> {
  for (const id of ids) {
    context.failedReplicas.delete(id)
    context.shuttingDown.delete(id)
  }
  // A broker must know the new brokers before LeaderAndIsr tells it to follow one of them.
  const present = new ControlBatch(context)
  present.addMetadata(
    [],
    [...context.brokers.keys()].filter(id => !ids.includes(id)),
  )
  yield* present.flush()
  const whole = new ControlBatch(context)
  whole.addAllMetadata(ids)
  yield* whole.flush()

  const replicas = yield* replicasOn(context, ids)
  const batch = new ControlBatch(context)
  yield* noteLosses(
    context,
    batch,
    replicas.filter(({ broker }) => context.brokers.get(broker)!.mayLackRecords),
  )
  yield* moveReplicas(
    context,
    batch,
    replicas.filter(({ partition }) => !context.isDeleting(partition.topic)),
    'online',
  )
  batch.nameAllOf(ids)
  yield* batch.flush()
  yield* bringAllOnline(context, batch)
  yield* batch.flush()
  // A reassignment waits if none of its replicas could lead.
  yield* resumeReassignments(context, new Set(replicas.map(({ partition }) => partition)))
  yield* retryDeletions(context, topicsBeingDeleted(context, replicas))
}

function* brokersFailed(context: ControllerContext, ids: readonly number[]): Deciding<void> {
  for (const id of ids) {
    context.shuttingDown.delete(id)
    context.failedReplicas.delete(id)
  }
  const replicas = yield* replicasOn(context, ids)
  yield* replicasFailed(context, replicas)
}

/** The replicas on these brokers, in the order of `ids`. */
function* replicasOn(context: ControllerContext, ids: readonly number[]): Deciding<Replica[]> {
  const byBroker = new Map(ids.map((id): [number, Replica[]] => [id, []]))
  yield* visitAll(context.partitions(), partition => {
    for (const broker of partition.replicas) byBroker.get(broker)?.push({ partition, broker })
  })
  return [...byBroker.values()].flat()
}

/**
 * Elects new leaders for partitions whose leader has failed, and removes the failed replicas from the ISRs.
 */
export function* replicasFailed(context: ControllerContext, replicas: readonly Replica[]): Deciding<void> {
  const batch = new ControlBatch(context)
  const leaderless = new Set<ControlledPartition>()
  for (const { partition, broker } of replicas) {
    if (partition.leadership?.leader === broker && !context.isDeleting(partition.topic))
      leaderless.add(partition)
  }
  for (const partition of leaderless) partition.status = 'offline'
  yield* bringAllOnline(context, batch)
  const kept = replicas.filter(({ partition }) => !context.isDeleting(partition.topic))
  yield* moveReplicas(context, batch, kept, 'offline')
  for (const { partition, broker } of replicas) {
    if (!context.isDeleting(partition.topic)) continue
    const status = partition.statusOf(broker)
    if (status === 'non-existent' || status === 'deletion-successful') continue
    partition.replicaStatus.set(broker, 'deletion-ineligible')
    context.ineligibleForDeletion.add(partition.topic)
  }
  // Tell all brokers in any case, so that clients learn which brokers are gone.
  batch.addMetadata([])
  yield* batch.flush()
}

/** Brings the failed replicas of a running broker back online, for example after its disk was full. */
export function* replicasRecovered(
  context: ControllerContext,
  broker: number,
  partitions: readonly ControlledPartition[],
): Deciding<void> {
  const replicas = partitions
    .filter(partition => partition.replicas.includes(broker) && context.isOnline(partition, broker))
    .map(partition => ({ partition, broker }))
  const kept = replicas.filter(({ partition }) => !context.isDeleting(partition.topic))
  const batch = new ControlBatch(context)
  yield* moveReplicas(context, batch, kept, 'online')
  yield* bringAllOnline(context, batch)
  yield* batch.flush()
  yield* resumeReassignments(context, new Set(kept.map(({ partition }) => partition)))
  yield* retryDeletions(context, topicsBeingDeleted(context, replicas))
}

export function topicsBeingDeleted(context: ControllerContext, replicas: readonly Replica[]): Set<string> {
  return new Set(replicas.map(({ partition }) => partition.topic).filter(topic => context.isDeleting(topic)))
}
