import { errorCode } from '@vivarium/kafka-protocol'
import type { Broker } from '../../broker.ts'
import { Deliveries } from '../../groups/share/delivery/deliveries.ts'
import type { DeliveryView } from '../../groups/share/delivery/share-partition.ts'
import { readState } from '../../groups/share/state/operations.ts'
import type { SharePartitionId } from '../../groups/share/state/share-progress.ts'
import type { Partition } from '../../replication/partition.ts'

export interface Jobs {
  readonly id: SharePartitionId
  readonly partition: Partition
  readonly deliveries: DeliveryView
}

/**
 * Returns the state of a group in a partition that this broker leads, or an error code. If no member reads the
 * partition, that is the stored state. Opening the share partition instead would fix the start offset of a
 * group that has not begun.
 */
export async function findJobs(
  { metadata, replicas, sharing, shareStore }: Broker,
  groupId: string,
  { topic, partition: index }: { topic: string; partition: number },
): Promise<Jobs | number> {
  const partition = replicas.partition(topic, index)
  const topicId = metadata.topic(topic)?.topicId
  if (partition === null || topicId == null) return replicas.missingError(topic, index)
  if (!partition.isSureLeader) return errorCode.NOT_LEADER_OR_FOLLOWER
  const id = { groupId, topicId, partition: index }
  const current = sharing.partitions.known(id)?.deliveries ?? null
  if (current !== null) return { id, partition, deliveries: current }
  const {
    errorCode: code,
    startOffset,
    stateBatches,
  } = await shareStore.ask(readState, id, { leaderEpoch: -1 })
  const hasNotBegun = code === errorCode.INVALID_REQUEST || (code === errorCode.NONE && startOffset < 0)
  if (hasNotBegun) return errorCode.GROUP_ID_NOT_FOUND
  if (code !== errorCode.NONE) return code
  const deliveries = new Deliveries(startOffset, stateBatches, () => sharing.settingsOf(groupId))
  return { id, partition, deliveries }
}
