import { errorCode, listPartitionReassignments } from '@vivarium/kafka-protocol'
import { pushTo } from '@vivarium/platform/internal/base'
import { handler } from '../requests/handler.ts'
import type { Permission } from '../requests/permissions.ts'

export const permission: Permission = { needs: ['Describe Cluster'] }

/** Lists the partition reassignments in progress. Only the controller knows them (KIP-455). */
export default handler(listPartitionReassignments, [0, 0], (request, _context, { controller }) => {
  const moving = controller.reassignments()
  if (moving === null) return { errorCode: errorCode.NOT_CONTROLLER, errorMessage: null }
  const asked = new Set(
    request.topics?.flatMap(({ name, partitionIndexes }) =>
      partitionIndexes.map(index => `${name} ${index}`),
    ),
  )
  const topics = new Map<string, object[]>()
  for (const { topic, index, replicas, adding, removing } of moving) {
    if (request.topics !== null && !asked.has(`${topic} ${index}`)) continue
    const entry = {
      partitionIndex: index,
      replicas: [...replicas],
      addingReplicas: [...adding],
      removingReplicas: [...removing],
    }
    pushTo(topics, topic, entry)
  }
  return {
    errorCode: errorCode.NONE,
    errorMessage: null,
    topics: [...topics].map(([name, partitions]) => ({ name, partitions })),
  }
})
