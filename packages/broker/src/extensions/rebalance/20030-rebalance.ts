import { errorCode } from '@vivarium/kafka-protocol'
import { rebalance } from '@vivarium/kafka-protocol/internal'
import { isBug } from '@vivarium/platform/internal/base'
import { handler, type Service } from '../../requests/handler.ts'
import type { Permission } from '../../requests/permissions.ts'

export const permission: Permission = {
  needs: ['Alter Cluster'],
  refuse: (_request, code) => ({ errorCode: code }),
}

const maxBrokers = 1_000

/**
 * Handles the request of `vivarium rebalance` and `vivarium drain`. Only the active controller accepts this
 * request.
 */
const service = handler(rebalance, [0, 0], async (request, _context, { controller, rebalancer }) => {
  const { action, brokers: ids, throttle, validateOnly, reducesReplicas } = request
  if (!controller.isActive) return { errorCode: errorCode.NOT_CONTROLLER }
  try {
    if (throttle < 0 || ids.length > maxBrokers)
      throw new Error('The throttle is negative, or there are too many brokers')
    if (action === 'start') {
      const plan = await rebalancer.begin({ drained: ids, throttle, reducesReplicas }, validateOnly)
      const brokers = plan.brokers.map(({ id, before, after }) => ({
        id,
        replicas: [before.replicas, after.replicas],
        leaders: [before.leads, after.leads],
        bytes: [before.bytes, after.bytes],
      }))
      return { ...rebalancer.status, moves: plan.moves, brokers }
    }
    if (action === 'cancel') {
      const problem = await rebalancer.cancel()
      return { ...rebalancer.status, problem }
    }
    if (action === 'undrain') await rebalancer.undrain(ids)
    else if (action !== '') throw new Error('The action is unknown')
    return rebalancer.status
  } catch (error) {
    if (isBug(error)) throw error
    return { errorCode: errorCode.INVALID_REQUEST, problem: (error as Error).message }
  }
})

export default { ...service, isAnnounced: (_broker, software) => software === 'vivarium' } satisfies Service
