import { controlledShutdown, errorCode } from '@vivarium/kafka-protocol'
import { handler } from '../requests/handler.ts'
import type { Permission } from '../requests/permissions.ts'

export const permission: Permission = { needs: ['ClusterAction Cluster'] }

/**
 * A broker that is shutting down gracefully asks the controller to move leadership of its partitions to other
 * brokers.
 */
export default handler(controlledShutdown, [0, 3], async (request, _context, { controller }) => {
  const answer = await controller.shutDownBroker(request.brokerId, request.brokerEpoch)
  if (answer === null) return { errorCode: errorCode.NOT_CONTROLLER }
  // The broker stops when it gets this response. If it is the controller, the new leaders must have learned
  // their roles by then.
  await controller.brokersInformed()
  return {
    errorCode: answer.errorCode,
    remainingPartitions: answer.remaining.map(({ topic, index }) => ({
      topicName: topic,
      partitionIndex: index,
    })),
  }
})
