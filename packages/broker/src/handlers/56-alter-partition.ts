import { alterPartition, errorCode } from '@vivarium/kafka-protocol'
import { getOrInsert } from '@vivarium/platform/internal/base'
import { handler } from '../requests/handler.ts'
import type { Permission } from '../requests/permissions.ts'

export const permission: Permission = { needs: ['ClusterAction Cluster'] }

/** A partition leader asks the controller to change the partition's in-sync replicas (KIP-497). */
export default handler(alterPartition, [0, 3], async (request, { apiVersion }, { controller }) => {
  const answer = await controller.alterPartitions(request, apiVersion)
  if (answer === null) return { errorCode: errorCode.NOT_CONTROLLER }
  const topics = new Map<string, { topicName: string; topicId: string; partitions: object[] }>()
  for (const { topicName, topicId, partitionIndex, errorCode: code, leadership } of answer.outcomes) {
    const key = `${topicName} ${topicId}`
    const topic = getOrInsert(topics, key, () => ({ topicName, topicId, partitions: [] }))
    topic.partitions.push({
      partitionIndex,
      errorCode: code,
      ...(leadership === null
        ? {}
        : {
            leaderId: leadership.leader,
            leaderEpoch: leadership.leaderEpoch,
            isr: [...leadership.isr],
            leaderRecoveryState: leadership.leaderRecoveryState,
            partitionEpoch: leadership.partitionEpoch,
          }),
    })
  }
  return { errorCode: answer.errorCode, topics: [...topics.values()] }
})
