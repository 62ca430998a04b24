import type { Broker } from '../broker.ts'
import { withoutWaitingFix } from '../controller/replica-survey.ts'
import { missingLogFix } from '../replication/missing-logs.ts'
import { outdatedLogFix } from '../replication/outdated-logs.ts'
import type { Partition } from '../replication/partition.ts'
import { faultDescriptions } from './faults.ts'

/** The broker's lifecycle phase. */
export type Phase = 'starting' | 'running' | 'stopping'

/**
 * Decides whether a running broker is ready, which means that clients can use it and that a rolling restart
 * may proceed to the next broker.
 */
export class Readiness {
  readonly #broker: Broker
  /**
   * The broker epoch in which this broker's replicas caught up. For the rest of that epoch, replicas that
   * fall behind again do not make the broker unready.
   */
  #caughtUpEpoch: number | null = null

  constructor(broker: Broker) {
    this.#broker = broker
  }

  /** Returns the reasons why the broker is not ready, or an empty list if it is ready. */
  reasons(): string[] {
    const { zookeeper, earlyRequests, epoch, reachability } = this.#broker
    if (zookeeper.mustHaveExpired) return ['The broker has lost its connection to ZooKeeper.']
    const unreached = reachability.reasons()
    if (!earlyRequests.isClusterKnown)
      return [
        ...failedLogins(this.#broker),
        'No controller has sent the cluster metadata to the broker yet, so clients have to wait.',
        ...unreached,
      ]
    if (unreached.length > 0) return [...unreached, ...catchingUp(this.#broker)]
    const reasons = this.#caughtUpEpoch === epoch ? [] : catchingUp(this.#broker)
    if (reasons.length === 0) this.#caughtUpEpoch = epoch
    return reasons
  }
}

/** A broker whose credentials differ from those of the other brokers turns the controller away. */
function failedLogins({ settings: { controlPlaneListener }, metrics }: Broker): string[] {
  const refused = metrics.connections.get(controlPlaneListener)?.refused ?? 0
  if (refused === 0) return []
  return [
    `Failed authentications on the listener ${controlPlaneListener}, which the controller uses: ${refused}. Check that this broker has the same passwords and trusted certificates as the other brokers.`,
  ]
}

/**
 * Reports this broker's replicas that still have to catch up. Ignores replicas that are offline, have an
 * offline leader, or are being added by a reassignment.
 */
function catchingUp({ id, metadata, replicas }: Broker): string[] {
  let behind = 0
  for (const {
    topic,
    partition,
    leader,
    isr,
    replicas: assigned,
    offlineReplicas,
  } of metadata.partitions()) {
    if (!assigned.includes(id) || isr.includes(id) || offlineReplicas.includes(id)) continue
    if (metadata.isAlive(leader) && !replicas.partition(topic, partition)?.state.adding.includes(id)) behind++
  }
  return behind === 0
    ? []
    : [`Replicas on this broker that are outside the ISR and have to catch up: ${behind}.`]
}

function pausedCopies({ id, replicas }: Broker): string[] {
  const paused = [...replicas.partitions()].filter(
    ({ lacksSpace, state }) => lacksSpace && state.adding.includes(id),
  )
  if (paused.length === 0) return []
  return [
    `Reassignments to this broker that are paused, because its disk is nearly full: ${paused.length}, for example ${paused[0]!.log.name}. Free some space, or cancel them.`,
  ]
}

function missingLogs({ id, metadata, replicas }: Broker): string[] {
  const waiting: string[] = []
  for (const { topic, partition, leader, isr, offlineReplicas } of metadata.partitions()) {
    if (leader !== -1 || !isr.includes(id) || offlineReplicas.includes(id)) continue
    if (replicas.directories().every(each => each.get(topic, partition) === null))
      waiting.push(`${topic}-${partition}`)
  }
  if (waiting.length === 0) return []
  return [
    `Partitions that are offline, because this broker is their last in-sync replica and has no log: ${waiting.length}, for example ${waiting[0]}. ${missingLogFix}.`,
  ]
}

function outdatedLogs({ id, metadata, replicas }: Broker): string[] {
  const waiting = metadata
    .partitions()
    .filter(({ leader, isr }) => leader === -1 && isr.includes(id))
    .filter(({ topic, partition }) =>
      replicas.outdated.has({ topic, topicId: metadata.topic(topic)!.topicId, partition }),
    )
    .map(({ topic, partition }) => `${topic}-${partition}`)
    .toArray()
  if (waiting.length === 0) return []
  return [
    `Partitions that are offline, because this broker is their last in-sync replica and its log is from an older snapshot: ${waiting.length}, for example ${waiting[0]}. ${outdatedLogFix}.`,
  ]
}

function crashedLogs({ metadata, replicas }: Broker): string[] {
  const absentOf = ({ state }: Partition) => state.replicas.filter(id => !metadata.isAlive(id))
  const waiting = [...replicas.partitions()].filter(
    partition => partition.hasCrashed && partition.state.leader === -1 && absentOf(partition).length > 0,
  )
  if (waiting.length === 0) return []
  const absent = [...new Set(waiting.flatMap(absentOf))].sort((a, b) => a - b)
  return [
    `Partitions that are offline after a crash, because replicas that are down may have more records: ${waiting.length}, for example ${waiting[0]!.log.name}. Fix: start broker ${absent.join(' or ')}. ${withoutWaitingFix}.`,
  ]
}

/** Describes the problems that an operator should look at. The broker keeps running. */
export function problemsOf(broker: Broker): string[] {
  const { zookeeper, replicas, tiered, hanging, sharing, reachability } = broker
  const problems = [
    ...catchingUp(broker),
    ...missingLogs(broker),
    ...outdatedLogs(broker),
    ...crashedLogs(broker),
    ...pausedCopies(broker),
    ...reachability.reasons(),
  ]
  if (!zookeeper.isConnected) problems.push(zookeeper.dataLoss ?? 'The connection to ZooKeeper is lost.')
  for (const { path, failure, damaged } of replicas.directories()) {
    if (failure !== null) problems.push(`The log directory ${path} has failed: ${failure.message}`)
    else if (damaged.length > 0)
      problems.push(
        `Partitions in ${path} that are offline, because their logs have failed: ${damaged.slice(0, 20).join(', ')}${damaged.length > 20 ? ', …' : ''}.`,
      )
  }
  problems.push(...faultDescriptions(broker))
  let refusing = 0
  let behind = 0
  for (const { isLeader, isr, effectiveMinIsr, isUnderReplicated } of replicas.partitions()) {
    if (!isLeader) continue
    if (isr.length < effectiveMinIsr) refusing++
    else if (isUnderReplicated) behind++
  }
  if (replicas.lostLogs > 0)
    problems.push(
      `Partitions whose records are lost, because the disk came back empty while this broker led them: ${replicas.lostLogs}.`,
    )
  problems.push(...(tiered?.problems() ?? []), ...hanging.problems())
  problems.push(...sharing.deadLetters.failures.values())
  if (refusing > 0) problems.push(`Partitions below min.insync.replicas, which reject acks=all: ${refusing}.`)
  if (behind > 0) problems.push(`Other under-replicated partitions: ${behind}.`)
  return problems
}
