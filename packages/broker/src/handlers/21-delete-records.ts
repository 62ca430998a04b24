import { deleteRecords, errorCode } from '@vivarium/kafka-protocol'
import type { Broker } from '../broker.ts'
import { internalTopics } from '../metadata/topic-names.ts'
import { waitFor } from '../replication/purgatory.ts'
import { handler } from '../requests/handler.ts'
import { eachTopic, type Permission } from '../requests/permissions.ts'

export const permission: Permission = { listed: eachTopic('Delete') }

/**
 * Deletes the records before an offset by advancing the log start offset. Followers learn the new log start
 * offset with their next fetch, and the response waits until they have applied it.
 *
 * Below `min.insync.replicas`, a replica that is down stays eligible to lead, and would bring the records back.
 * The leader then deletes them all the same, which frees its disk, but does not confirm it.
 */
export default handler(deleteRecords, [0, 2], async (request, _context, broker) => ({
  topics: await Promise.all(
    request.topics.map(async ({ name, partitions }) => ({
      name,
      partitions: await Promise.all(
        partitions.map(async ({ partitionIndex, offset }) => ({
          partitionIndex,
          ...(await deleteBefore(broker, name, partitionIndex, offset, request.timeoutMs)),
        })),
      ),
    })),
  ),
}))

async function deleteBefore(
  broker: Broker,
  topic: string,
  index: number,
  offset: number,
  timeoutMs: number,
): Promise<{ lowWatermark: number; errorCode: number }> {
  const refuse = (code: number) => ({ lowWatermark: -1, errorCode: code })
  if (internalTopics.has(topic)) return refuse(errorCode.INVALID_TOPIC_EXCEPTION)
  const partition = broker.replicas.partition(topic, index)
  if (partition === null || !partition.isSureLeader) return refuse(broker.replicas.missingError(topic, index))
  if (!partition.log.config.cleanupPolicy.includes('delete')) return refuse(errorCode.POLICY_VIOLATION)
  if (partition.log.config.isMirrored) return refuse(errorCode.POLICY_VIOLATION)
  const target = offset === -1 ? partition.highWatermark : offset
  if (target < 0 || target > partition.highWatermark) return refuse(errorCode.OFFSET_OUT_OF_RANGE)
  await partition.log.deleteRecordsBefore(target)
  partition.wake()
  const isReady = () => !partition.isLeader || partition.lowWatermark >= target
  const isInTime = await waitFor(partition, isReady, { clock: broker.clock, timeoutMs })
  if (!partition.isLeader) return refuse(errorCode.NOT_LEADER_OR_FOLLOWER)
  if (target > 0 && partition.isr.length < partition.effectiveMinIsr)
    return refuse(errorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND)
  return {
    lowWatermark: partition.lowWatermark,
    errorCode: isInTime ? errorCode.NONE : errorCode.REQUEST_TIMED_OUT,
  }
}
