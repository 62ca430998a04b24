import { type AlterPartitionRequest, errorCode, ZERO_UUID } from '@vivarium/kafka-protocol'
import { ControlBatch } from './control-batch.ts'
import type { ControlledPartition, ControllerContext, Leadership } from './controller-context.ts'
import { type Deciding, znodeCode } from './effects.ts'
import { refresh, storeLeaderships } from './partition-states.ts'
import { resumeReassignments } from './reassignment.ts'

/** The result for one partition of an AlterPartition request. */
export interface AlterOutcome {
  topicName: string
  topicId: string
  partitionIndex: number
  errorCode: number
  /** The partition's current state, if it is known. */
  leadership: Leadership | null
}

export interface AlterAnswer {
  errorCode: number
  outcomes: readonly AlterOutcome[]
}

type Item = AlterPartitionRequest['topics'][number]['partitions'][number]

/**
 * Handles a partition leader's request to change the ISR (KIP-497). The change is granted if the leader's
 * epochs are current and all members of the new ISR are alive.
 */
export function* alterPartitions(
  context: ControllerContext,
  request: AlterPartitionRequest,
  apiVersion: number,
): Deciding<AlterAnswer> {
  const asking = context.brokers.get(request.brokerId)
  if (asking === undefined || asking.epoch !== request.brokerEpoch) {
    return { errorCode: errorCode.STALE_BROKER_EPOCH, outcomes: [] }
  }
  const outcomes: AlterOutcome[] = []
  const changes: { partition: ControlledPartition; next: Leadership; outcome: AlterOutcome }[] = []
  for (const { topicName, topicId, partitions } of request.topics) {
    const topic = apiVersion >= 2 ? context.topicWithId(topicId) : (context.topics.get(topicName) ?? null)
    for (const item of partitions) {
      const outcome: AlterOutcome = {
        topicName: topic?.name ?? topicName,
        topicId: topic?.topicId ?? topicId,
        partitionIndex: item.partitionIndex,
        errorCode: apiVersion >= 2 ? errorCode.UNKNOWN_TOPIC_ID : errorCode.UNKNOWN_TOPIC_OR_PARTITION,
        leadership: null,
      }
      outcomes.push(outcome)
      if (topic === null || (apiVersion >= 2 && topicId === ZERO_UUID)) continue
      const partition = topic.partitions.get(item.partitionIndex) ?? null
      const verdict = judge(context, partition, item, apiVersion)
      outcome.errorCode = verdict.errorCode
      outcome.leadership = verdict.errorCode === errorCode.NONE ? partition!.leadership : null
      if (verdict.next !== null) changes.push({ partition: partition!, next: verdict.next, outcome })
    }
  }
  const codes = yield* storeLeaderships(context, changes)
  const altered: ControlledPartition[] = []
  for (const [at, { partition, outcome }] of changes.entries()) {
    if (codes[at] === znodeCode.OK) {
      outcome.leadership = partition.leadership
      altered.push(partition)
    } else {
      outcome.leadership = null
      outcome.errorCode =
        codes[at] === znodeCode.BADVERSION ? errorCode.INVALID_UPDATE_VERSION : errorCode.UNKNOWN_SERVER_ERROR
    }
  }
  const refused = changes
    .filter((_, at) => codes[at] === znodeCode.BADVERSION)
    .map(({ partition }) => partition)
  // These writes failed because the partition state had been changed by another ZooKeeper client. Continue
  // with the state that is stored in ZooKeeper, which may complete a reassignment too.
  const refreshed = refused.length > 0 ? yield* refresh(context, refused) : []
  const metadata = new ControlBatch(context)
  metadata.addMetadata([...refreshed, ...altered])
  if (altered.length + refused.length > 0) yield* metadata.flush()
  yield* resumeReassignments(context, [...refreshed, ...altered])
  return { errorCode: errorCode.NONE, outcomes }
}

/** Decides whether the leader's request is valid. `next` is the state to write, or null. */
function judge(
  context: ControllerContext,
  partition: ControlledPartition | null,
  item: Item,
  apiVersion: number,
): { errorCode: number; next: Leadership | null } {
  const no = (code: number) => ({ errorCode: code, next: null })
  const present = partition?.leadership ?? null
  if (partition === null || present === null || context.isDeleting(partition.topic)) {
    return no(errorCode.UNKNOWN_TOPIC_OR_PARTITION)
  }
  const isr = apiVersion >= 3 ? item.newIsrWithEpochs.map(({ brokerId }) => brokerId) : item.newIsr
  const { leaderEpoch, partitionEpoch, leaderRecoveryState } = item
  // The leader already follows a newer controller.
  if (partitionEpoch > present.partitionEpoch || leaderEpoch > present.leaderEpoch) {
    return no(errorCode.NOT_CONTROLLER)
  }
  if (leaderEpoch < present.leaderEpoch) return no(errorCode.FENCED_LEADER_EPOCH)
  const isSame =
    isr.length === present.isr.length &&
    isr.every(broker => present.isr.includes(broker)) &&
    leaderRecoveryState === present.leaderRecoveryState
  if (isSame) return { errorCode: errorCode.NONE, next: null }
  if (partitionEpoch < present.partitionEpoch) return no(errorCode.INVALID_UPDATE_VERSION)
  if (isr.length === 0 || isr.some(broker => !partition.replicas.includes(broker))) {
    return no(errorCode.INVALID_REQUEST)
  }
  const isRecovering = leaderRecoveryState === 1
  if (isRecovering && (isr.length > 1 || present.leaderRecoveryState === 0)) {
    return no(errorCode.INVALID_REQUEST)
  }
  // Check liveness only for new ISR members. A leader that is shutting down can thus still add a follower to
  // the ISR, and then hand leadership over to that follower.
  const isIneligible = isr.some(
    broker =>
      (!present.isr.includes(broker) && !context.isAlive(broker)) ||
      isStale(context, item, broker, apiVersion),
  )
  if (isIneligible) {
    // After an error that it does not know, a leader of Kafka 2.8 never changes this ISR again in its epoch. It
    // adopts whichever ISR a successful response has, so it gets the present one.
    if (apiVersion === 0) return no(errorCode.NONE)
    return no(apiVersion >= 2 ? errorCode.INELIGIBLE_REPLICA : errorCode.OPERATION_NOT_ATTEMPTED)
  }
  const next = { ...present, isr, leaderRecoveryState, controllerEpoch: context.epoch }
  return { errorCode: errorCode.NONE, next }
}

/**
 * Whether a proposed ISR member has restarted since the leader learned its broker epoch (KIP-903). The leader
 * sends the broker epoch −1 if it does not know the epoch.
 */
function isStale(context: ControllerContext, item: Item, broker: number, apiVersion: number): boolean {
  if (apiVersion < 3) return false
  const named = item.newIsrWithEpochs.find(({ brokerId }) => brokerId === broker)?.brokerEpoch ?? -1
  return named !== -1 && named !== context.brokers.get(broker)?.epoch
}
