import { pushTo } from '@vivarium/platform/internal/base'
import type { ControlBatch } from './control-batch.ts'
import type {
  ControlledPartition,
  ControllerContext,
  Leadership,
  ReplicaStatus,
} from './controller-context.ts'
import { type Deciding, inSlices, select, znodeCode } from './effects.ts'
import { afterLoss, afterMinIsrChange, minIsrOf } from './eligible-leaders.ts'
import { needsRefresh, refresh, storeLeaderships } from './partition-states.ts'
import { ReplicaSurvey } from './replica-survey.ts'

export interface Replica {
  partition: ControlledPartition
  broker: number
}

/** The statuses from which a replica may change to each status. */
const validPrevious: Record<ReplicaStatus, readonly ReplicaStatus[]> = {
  new: ['non-existent'],
  online: ['new', 'online', 'offline', 'deletion-ineligible'],
  offline: ['new', 'online', 'offline', 'deletion-ineligible'],
  'deletion-started': ['offline'],
  'deletion-successful': ['deletion-started'],
  'deletion-ineligible': ['offline', 'deletion-started'],
  'non-existent': ['deletion-successful'],
}

/** Changes the status of replicas and tells the brokers. Logs and skips invalid changes. */
export function moveReplicas(
  context: ControllerContext,
  batch: ControlBatch,
  replicas: readonly Replica[],
  target: ReplicaStatus,
): Deciding<void> {
  return inSlices(replicas, slice => moveSlice(context, batch, slice, target))
}

function* moveSlice(
  context: ControllerContext,
  batch: ControlBatch,
  replicas: readonly Replica[],
  target: ReplicaStatus,
): Deciding<void> {
  const valid = replicas.filter(({ partition, broker }) => {
    const status = partition.statusOf(broker)
    const isValid = validPrevious[target].includes(status)
    if (!isValid) context.note(`Replica ${broker} of ${partition} cannot go from ${status} to ${target}`)
    return isValid
  })
  if (target === 'offline') yield* takeOffline(context, batch, valid)
  for (const { partition, broker } of valid) {
    switch (target) {
      case 'new':
        if (partition.leadership?.leader === broker) {
          context.note(`Replica ${broker} of ${partition} is its leader and cannot be new`)
          continue
        }
        if (partition.leadership !== null) batch.addLeaderAndIsr([broker], partition, true)
        break
      case 'online':
        if (partition.statusOf(broker) === 'new') {
          if (!partition.replicas.includes(broker)) partition.replicas = [...partition.replicas, broker]
        } else if (partition.leadership !== null) {
          batch.addLeaderAndIsr([broker], partition, false)
        }
        break
      case 'deletion-started':
        batch.addStopReplica(broker, partition, true)
        break
      case 'non-existent':
        partition.replicas = partition.replicas.filter(id => id !== broker)
        break
    }
    if (target === 'non-existent') partition.replicaStatus.delete(broker)
    else partition.replicaStatus.set(broker, target)
  }
}

/** Stops replicas and removes them from the ISR. */
function* takeOffline(
  context: ControllerContext,
  batch: ControlBatch,
  replicas: readonly Replica[],
): Deciding<void> {
  for (const { partition, broker } of replicas) {
    batch.addStopReplica(broker, partition, false)
    batch.addMetadata([partition])
  }
  for (const { partition, broker } of yield* removeFromIsr(context, replicas)) {
    const others = partition.replicas.filter(id => id !== broker)
    batch.addLeaderAndIsr(others, partition, false)
  }
}

/**
 * Removes replicas from their ISRs, and from leadership. The last member of an ISR is not removed, because it
 * is the only replica that is known to have all records. Its departure begins a survey of the replicas instead.
 * Returns the replicas that were ISR members.
 */
export function* removeFromIsr(
  context: ControllerContext,
  replicas: readonly Replica[],
): Deciding<Replica[]> {
  const byBroker = new Map<number, ControlledPartition[]>()
  for (const { partition, broker } of replicas) {
    if (partition.leadership === null) continue
    pushTo(byBroker, broker, partition)
  }
  const removed: Replica[] = []
  for (const [broker, partitions] of byBroker) {
    yield* inSlices(partitions, function* (slice) {
      for (const partition of yield* leaveIsr(context, broker, slice)) removed.push({ partition, broker })
    })
  }
  return removed
}

function* leaveIsr(
  context: ControllerContext,
  broker: number,
  partitions: readonly ControlledPartition[],
): Deciding<ControlledPartition[]> {
  const changed: ControlledPartition[] = []
  let left = partitions
  for (let round = 0; left.length > 0 && round < 10; round++) {
    const readable = needsRefresh(context, left, round) ? yield* refresh(context, left) : left
    const members = readable.filter(({ leadership }) => leadership!.isr.includes(broker))
    // An earlier attempt may have removed the broker from the ISR just before the connection to ZooKeeper
    // broke. Count such partitions as changed, because their leaders must still be told.
    if (round > 0) changed.push(...readable.filter(({ leadership }) => !leadership!.isr.includes(broker)))
    const changes = members.map(partition => {
      const { leader, isr, leaderEpoch } = partition.leadership!
      // A failed leader is deposed by the first write. If this controller stopped after that write, the next one
      // would find a state that is newer than the leader's registration, and miss its restart.
      const isDeposed = leader === broker || partition.status === 'offline'
      const next = {
        ...partition.leadership!,
        leader: isDeposed ? -1 : leader,
        isr: isr.length === 1 ? isr : isr.filter(id => id !== broker),
        leaderEpoch: leaderEpoch + 1,
        controllerEpoch: context.epoch,
      }
      return { partition, next }
    })
    const codes = yield* storeLeaderships(context, changes)
    for (const [index, { partition, next }] of changes.entries())
      if (codes[index] === znodeCode.OK && next.isr.includes(broker))
        partition.survey ??= new ReplicaSurvey(next.leaderEpoch)
    changed.push(...members.filter((_, index) => codes[index] === znodeCode.OK))
    left = members.filter((_, index) => codes[index] === znodeCode.BADVERSION)
  }
  for (const partition of left)
    context.note(`Could not remove replica ${broker} from the ISR of ${partition}`)
  return changed
}

/**
 * Updates the partition states for replicas whose machines went down. These replicas may have lost records,
 * and must not lead while a replica with all committed records exists.
 */
export function noteLosses(
  context: ControllerContext,
  batch: ControlBatch,
  replicas: readonly Replica[],
): Deciding<void> {
  const amendments = replicas.map(({ partition, broker }) => ({
    partition,
    amended: (present: Leadership) => afterLoss(present, broker),
  }))
  return amend(context, batch, amendments)
}

/** Clears the eligible replicas where a lowered min.insync.replicas lets the leader commit records that they lack. */
export function* noteLoweredMinIsr(
  context: ControllerContext,
  batch: ControlBatch,
  partitions: Iterable<ControlledPartition>,
): Deciding<void> {
  const affected = yield* select(partitions, ({ leadership }) => Boolean(leadership?.eligibleLeaders.length))
  const minIsr = yield* minIsrOf(context, affected)
  const amendments = affected.map(partition => ({
    partition,
    amended: (present: Leadership) => afterMinIsrChange(present, minIsr.get(partition)!),
  }))
  yield* amend(context, batch, amendments)
}

interface Amendment {
  partition: ControlledPartition
  /** Returns null if nothing changes. */
  amended: (present: Leadership) => Leadership | null
}

/** Stores the amended states, and tells the brokers. A state that has changed meanwhile is amended again. */
function* amend(
  context: ControllerContext,
  batch: ControlBatch,
  amendments: readonly Amendment[],
): Deciding<void> {
  let left = amendments
  for (let round = 0; left.length > 0 && round < 10; round++) {
    const changes = left.flatMap(({ partition, amended }) => {
      const next = partition.leadership === null ? null : amended(partition.leadership)
      return next === null ? [] : [{ partition, amended, next }]
    })
    const codes = yield* storeLeaderships(context, changes)
    for (const [index, { partition }] of changes.entries())
      if (codes[index] === znodeCode.OK) batch.addLeaderAndIsr(partition.replicas, partition, false)
    left = changes.filter((_, index) => codes[index] === znodeCode.BADVERSION)
    yield* refresh(
      context,
      left.map(({ partition }) => partition),
    )
  }
}

/** All replicas of these partitions. */
export function replicasOf(partitions: readonly ControlledPartition[]): Replica[] {
  return partitions.flatMap(partition => partition.replicas.map(broker => ({ partition, broker })))
}
