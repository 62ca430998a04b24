import { describeFetchTimes } from '@vivarium/kafka-protocol/internal'
import { handler, type Service } from '../../requests/handler.ts'
import type { Permission } from '../../requests/permissions.ts'

export const permission: Permission = {
  needs: ['Describe Cluster'],
  refuse: (_request, code) => ({ errorCode: code }),
}

const service = handler(describeFetchTimes, [0, 0], ({ consumers }, _context, { metrics, clock }) => ({
  idleMs: consumers.map(consumer => {
    const lastMs = metrics.traffic.fetchTimes.lastOf(consumer)
    return lastMs === null ? -1 : Math.round(clock.monotonicMs() - lastMs)
  }),
}))

export default { ...service, isAnnounced: (_broker, software) => software === 'vivarium' } satisfies Service
