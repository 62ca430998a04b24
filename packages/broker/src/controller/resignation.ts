import { errorCode } from '@vivarium/kafka-protocol'
import { ControlBatch } from './control-batch.ts'
import type { ControlledPartition, ControllerContext } from './controller-context.ts'
import type { Deciding } from './effects.ts'
import { bringOnline } from './partition-states.ts'

export interface Resignation {
  topic: string
  partition: number
  leaderEpoch: number
  /** The broker that should lead the partition. A resigning follower sets this to the current leader. */
  successor: number
}

/**
 * Handles a broker's requests to resign from partitions. If the broker leads a partition, leadership moves to
 * a successor. If the broker is a follower, it is removed from the ISR. Resignations from an earlier leader
 * epoch are ignored.
 */
export function* resignReplicas(
  context: ControllerContext,
  broker: number,
  resignations: readonly Resignation[],
): Deciding<number> {
  const successors = new Map<ControlledPartition, { leader: number; leaving: number | null }>()
  for (const { topic, partition: index, leaderEpoch, successor } of resignations) {
    const partition = context.topics.get(topic)?.partitions.get(index)
    if (
      partition?.leadership?.leaderEpoch !== leaderEpoch ||
      context.isDeleting(topic) ||
      successor === broker
    )
      continue
    successors.set(partition, {
      leader: successor,
      leaving: partition.leadership.leader === broker ? null : broker,
    })
  }
  const batch = new ControlBatch(context)
  yield* bringOnline(context, batch, [...successors.keys()], { kind: 'resignation', successors })
  yield* batch.flush()
  return errorCode.NONE
}
