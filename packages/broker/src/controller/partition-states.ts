import { paths, readConfig, readPartitionState, writePartitionState } from '../metadata/zookeeper-layout.ts'
import type { ControlBatch } from './control-batch.ts'
import type { ControlledPartition, ControllerContext, Leadership } from './controller-context.ts'
import {
  type Deciding,
  inSlices,
  read,
  type SingleWrite,
  select,
  write,
  type Znode,
  znodeCode,
} from './effects.ts'
import { eligibleAfter, minIsrOf } from './eligible-leaders.ts'
import { type Election, elect, type Strategy } from './leader-election.ts'
import { ReplicaSurvey } from './replica-survey.ts'

/** The result of a partition's election. */
export type ElectionOutcome =
  | { kind: 'elected' }
  /** No replica qualifies. */
  | { kind: 'no-candidate' }
  /** Another controller has taken over, or ZooKeeper returned an error. */
  | { kind: 'failed'; reason: string }

/**
 * The maximum number of attempts to write a partition state that keeps changing concurrently. Needing more
 * than a few attempts means that something is badly wrong.
 */
const maxRounds = 10

/** Elects leaders: the first one for new partitions, by `strategy` for all others. */
export function* bringOnline(
  context: ControllerContext,
  batch: ControlBatch,
  partitions: readonly ControlledPartition[],
  strategy: Strategy,
): Deciding<Map<ControlledPartition, ElectionOutcome>> {
  const outcomes = new Map<ControlledPartition, ElectionOutcome>()
  const existing = partitions.filter(({ status }) => status === 'online' || status === 'offline')
  const fresh = partitions.filter(({ status }) => status === 'new')
  yield* inSlices(fresh, function* (slice) {
    existing.push(...(yield* initialize(context, batch, slice, outcomes)))
  })
  yield* inSlices(existing, slice => electLeaders(context, batch, slice, strategy, outcomes))
  return outcomes
}

/**
 * Elects the first leaders of new partitions. Returns the partitions that turn out to have a state znode
 * already.
 */
function* initialize(
  context: ControllerContext,
  batch: ControlBatch,
  partitions: readonly ControlledPartition[],
  outcomes: Map<ControlledPartition, ElectionOutcome>,
): Deciding<ControlledPartition[]> {
  const writes: SingleWrite[] = []
  const started: { partition: ControlledPartition; leadership: Leadership; result: number }[] = []
  const topics = new Set<string>()
  for (const partition of partitions) {
    const { topic, index } = partition
    const live = partition.replicas.filter(broker => context.isOnline(partition, broker))
    if (live.length === 0) {
      outcomes.set(partition, { kind: 'no-candidate' })
      continue
    }
    const leadership = {
      leader: live[0]!,
      leaderEpoch: 0,
      isr: live,
      leaderRecoveryState: 0,
      eligibleLeaders: [],
      controllerEpoch: context.epoch,
      partitionEpoch: 0,
    }
    if (!topics.has(topic)) writes.push({ op: 'create', path: paths.partitions(topic), data: null })
    topics.add(topic)
    writes.push({ op: 'create', path: paths.partition(topic, index), data: null })
    started.push({ partition, leadership, result: writes.length })
    writes.push({
      op: 'create',
      path: paths.partitionState(topic, index),
      data: writePartitionState(leadership),
    })
  }
  const results = yield* write(writes)
  const met: ControlledPartition[] = []
  for (const { partition, leadership, result } of started) {
    const { code } = results[result]!
    if (code === znodeCode.OK) {
      partition.leadership = leadership
      partition.status = 'online'
      outcomes.set(partition, { kind: 'elected' })
      batch.addLeaderAndIsr(leadership.isr, partition, true)
    } else if (code === znodeCode.NODEEXISTS) {
      met.push(partition)
    } else {
      outcomes.set(partition, { kind: 'failed', reason: `ZooKeeper returned ${code}` })
    }
  }
  // An earlier controller created the state, or this one did but lost the connection before the response.
  for (const partition of met) partition.status = 'offline'
  yield* refresh(context, met, outcomes)
  return met.filter(partition => !outcomes.has(partition))
}

function* electLeaders(
  context: ControllerContext,
  batch: ControlBatch,
  partitions: readonly ControlledPartition[],
  strategy: Strategy,
  outcomes: Map<ControlledPartition, ElectionOutcome>,
): Deciding<void> {
  let left = [...partitions]
  const asked = strategy.kind === 'offline' ? yield* withTopicSettings(context, left, strategy) : strategy
  for (let round = 0; left.length > 0 && round < maxRounds; round++) {
    if (needsRefresh(context, left, round)) left = yield* refresh(context, left, outcomes)
    const chosen: { partition: ControlledPartition; next: Leadership; election: Election }[] = []
    for (const partition of left) {
      const election = elect(context, partition, partition.leadership!, asked)
      if (election === null || election.deleteBefore !== undefined) {
        if (strategy.kind === 'offline') askReplicas(batch, partition, election)
        outcomes.set(partition, { kind: 'no-candidate' })
        continue
      }
      if (election.isUnclean) {
        context.uncleanElections++
        context.note(
          `No broker in ISR ${partition.leadership!.isr.join(',')} of ${partition} is alive and has its whole log: electing ${election.leader} from its replicas; records may be lost`,
        )
      }
      const next = {
        ...partition.leadership!,
        leader: election.leader,
        isr: election.isr,
        leaderRecoveryState: election.leaderRecoveryState,
        leaderEpoch: partition.leadership!.leaderEpoch + 1,
        controllerEpoch: context.epoch,
      }
      chosen.push({ partition, next, election })
    }
    const results = yield* storeLeaderships(context, chosen)
    left = []
    for (const [index, { partition, election }] of chosen.entries()) {
      const code = results[index]!
      if (code === znodeCode.OK) {
        partition.status = 'online'
        partition.survey = null
        outcomes.set(partition, { kind: 'elected' })
        batch.addLeaderAndIsr(election.recipients, partition, false)
        if (election.overridesRefusal) batch.addLeaderAndIsr([election.leader], partition, true)
      } else if (code === znodeCode.BADVERSION) {
        left.push(partition)
      } else {
        outcomes.set(partition, { kind: 'failed', reason: `ZooKeeper returned ${code}` })
      }
    }
  }
  for (const partition of left) {
    outcomes.set(partition, {
      kind: 'failed',
      reason: `its state was changed concurrently ${maxRounds} times during the election`,
    })
  }
}

/** Sends the roles whose answers a postponed election still needs. */
function askReplicas(batch: ControlBatch, partition: ControlledPartition, election: Election | null): void {
  const { leader, leaderEpoch } = partition.leadership!
  if (election?.deleteBefore !== undefined) {
    partition.survey!.logStartOffset = election.deleteBefore
    batch.addLeaderAndIsr([election.leader], partition, false)
  } else if (partition.survey === null && leader === -1) {
    // An undelete creates a partition without a leader, and its in-sync replicas may be down by now.
    partition.survey = new ReplicaSurvey(leaderEpoch)
    batch.addLeaderAndIsr(partition.replicas, partition, false)
  }
}

/**
 * Whether the partitions' states must be read from ZooKeeper before this attempt to change them. The first
 * attempt may skip the read, because a write that is based on a stale state fails and is retried.
 */
export function needsRefresh(
  context: ControllerContext,
  partitions: readonly ControlledPartition[],
  round: number,
): boolean {
  return round > 0 || !context.hasFreshStates || partitions.some(({ leadership }) => leadership === null)
}

/** Reads the current states. Returns the partitions that this controller may change. */
export function* refresh(
  context: ControllerContext,
  partitions: readonly ControlledPartition[],
  outcomes?: Map<ControlledPartition, ElectionOutcome>,
): Deciding<ControlledPartition[]> {
  const states = yield* read(partitions.map(({ topic, index }) => paths.partitionState(topic, index)))
  return partitions.filter((partition, at) => {
    const problem = adopt(context, partition, states[at] ?? null)
    if (problem !== null) outcomes?.set(partition, { kind: 'failed', reason: problem })
    return problem === null
  })
}

/** Adopts a partition's stored state. Returns why this controller must not change it, or null. */
export function adopt(
  context: ControllerContext,
  partition: ControlledPartition,
  znode: Znode | null,
): string | null {
  if (znode === null) return 'it has no state in ZooKeeper'
  const state = readPartitionState(partition.topic, partition.index, znode.data)
  if (state.controllerEpoch > context.epoch) {
    return `the newer controller of epoch ${state.controllerEpoch} has changed it; this one has epoch ${context.epoch}`
  }
  partition.leadership = { ...state, partitionEpoch: znode.version }
  return null
}

/**
 * Writes new partition states. Each write succeeds only if the stored state has not changed since it was
 * read. Returns ZooKeeper's error code for each write.
 */
export function* storeLeaderships(
  context: ControllerContext,
  wanted: readonly { partition: ControlledPartition; next: Leadership }[],
): Deciding<number[]> {
  let changes = yield* withEligibleLeaders(context, wanted)
  // The recovery state is dropped only now, because it tells `withEligibleLeaders` of an unclean election.
  if (!context.settings.protocol.has('leaderRecoveryState'))
    changes = changes.map(({ partition, next }) => ({ partition, next: { ...next, leaderRecoveryState: 0 } }))
  const writes = changes.map(({ partition: { topic, index, leadership }, next }) => ({
    op: 'set' as const,
    path: paths.partitionState(topic, index),
    data: writePartitionState(next),
    version: leadership!.partitionEpoch,
  }))
  const results = yield* write(writes)
  const refused = writes.filter((_, at) => results[at]!.code === znodeCode.BADVERSION)
  const repeated = yield* alreadyApplied(refused)
  return changes.map(({ partition, next }, at) => {
    const code = repeated.has(writes[at]!) ? znodeCode.OK : results[at]!.code
    if (code === znodeCode.OK) partition.leadership = { ...next, partitionEpoch: writes[at]!.version + 1 }
    return code
  })
}

/**
 * Returns the refused writes that have in fact taken effect. If the connection to ZooKeeper breaks before a
 * response, the write is repeated, and then conflicts with itself.
 */
function* alreadyApplied<W extends { path: string; data: string; version: number }>(
  refused: readonly W[],
): Deciding<Set<W>> {
  const znodes = refused.length === 0 ? [] : yield* read(refused.map(({ path }) => path))
  return new Set(
    refused.filter(
      ({ data, version }, at) => znodes[at]?.version === version + 1 && `${znodes[at].data}` === data,
    ),
  )
}

/** Updates the eligible leader replicas when the ISR changes. */
function* withEligibleLeaders(
  context: ControllerContext,
  changes: readonly { partition: ControlledPartition; next: Leadership }[],
): Deciding<{ partition: ControlledPartition; next: Leadership }[]> {
  const isAffected = ({ partition: { leadership }, next }: (typeof changes)[number]) =>
    next.eligibleLeaders === leadership!.eligibleLeaders &&
    (leadership!.isr.some(id => !next.isr.includes(id)) || next.eligibleLeaders.length > 0)
  const minIsr = yield* minIsrOf(
    context,
    changes.filter(isAffected).map(({ partition }) => partition),
  )
  return changes.map(change => {
    if (!isAffected(change)) return change
    const { partition, next } = change
    const { leadership, replicas } = partition
    const options = { minIsr: minIsr.get(partition)!, replicas }
    return { partition, next: { ...next, eligibleLeaders: eligibleAfter(leadership!, next, options) } }
  })
}

/** Adds the settings that an election by survey depends on. */
function* withTopicSettings(
  context: ControllerContext,
  partitions: readonly ControlledPartition[],
  { isUncleanAllowed }: Extract<Strategy, { kind: 'offline' }>,
): Deciding<Strategy> {
  const surveyed = partitions.filter(({ survey }) => survey?.hasAnswers)
  const unclean = yield* uncleanTopics(context, surveyed)
  return {
    kind: 'offline',
    isUncleanAllowed: partition => isUncleanAllowed(partition) || unclean.has(partition.topic),
    minIsr: yield* minIsrOf(context, surveyed),
  }
}

/** Topics of these partitions that allow a leader from outside the ISR. */
function* uncleanTopics(
  context: ControllerContext,
  partitions: readonly ControlledPartition[],
): Deciding<Set<string>> {
  const topics = [...new Set(partitions.map(({ topic }) => topic))]
  const configs = yield* read(topics.map(topic => paths.config('topics', topic)))
  return new Set(
    topics.filter((topic, at) => {
      const own = readConfig(paths.config('topics', topic), configs[at]?.data ?? null)
      const setting = own['unclean.leader.election.enable']
      return setting === undefined ? context.settings.uncleanLeaderElection : setting === 'true'
    }),
  )
}

export const cleanOnly: Strategy = { kind: 'offline', isUncleanAllowed: () => false }

/** Tries to elect a leader for every partition without one, except in topics that are being deleted. */
export function* bringAllOnline(context: ControllerContext, batch: ControlBatch): Deciding<void> {
  const leaderless = yield* select(
    context.partitions(),
    ({ status, topic }) => (status === 'offline' || status === 'new') && !context.isDeleting(topic),
  )
  const outcomes = yield* bringOnline(context, batch, leaderless, cleanOnly)
  for (const [partition, outcome] of outcomes) {
    if (outcome.kind === 'failed')
      context.note(`Could not elect a leader for ${partition}: ${outcome.reason}`)
  }
}
