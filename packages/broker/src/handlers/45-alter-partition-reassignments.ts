import { alterPartitionReassignments, errorCode } from '@vivarium/kafka-protocol'
import { handler } from '../requests/handler.ts'
import type { Permission } from '../requests/permissions.ts'

export const permission: Permission = { needs: ['Alter Cluster'] }

/**
 * Reassigns partitions to other brokers, or cancels a reassignment. Only the controller accepts this request
 * (KIP-455).
 */
export default handler(alterPartitionReassignments, [0, 0], async (request, _context, { controller }) => {
  if (!controller.isActive) return { errorCode: errorCode.NOT_CONTROLLER, errorMessage: null }
  const responses = []
  for (const { name, partitions } of request.topics) {
    const results = []
    for (const { partitionIndex, replicas } of partitions) {
      const answer = await controller.reassign(name, partitionIndex, replicas)
      results.push({
        partitionIndex,
        errorCode: answer?.errorCode ?? errorCode.NOT_CONTROLLER,
        errorMessage: answer?.message ?? null,
      })
    }
    responses.push({ name, partitions: results })
  }
  return { errorCode: errorCode.NONE, errorMessage: null, responses }
})
