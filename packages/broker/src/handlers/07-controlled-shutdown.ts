import { controlledShutdown, errorCode } from '@vivarium/kafka-protocol'
import { handler } from '../requests/handler.ts'
import type { Permission } from '../requests/permissions.ts'

export const permission: Permission = { needs: ['ClusterAction Cluster'] }

/**
 * Handles ControlledShutdown, with which a broker that is shutting down gracefully asks the controller to
 * move leadership of that broker's partitions elsewhere.
 */
export default handler(controlledShutdown, [0, 3], async (request, _context, { controller }) => {
  const answer = await controller.shutDownBroker(request.brokerId, request.brokerEpoch)
  if (answer === null) return { errorCode: errorCode.NOT_CONTROLLER }
  // The requesting broker stops when it gets this response. That broker may be the controller itself, so the
  // new leaders must have received their roles before the response is sent.
  await controller.brokersInformed()
  return {
    errorCode: answer.errorCode,
    remainingPartitions: answer.remaining.map(({ topic, index }) => ({
      topicName: topic,
      partitionIndex: index,
    })),
  }
})
