import { checkReplicas } from '@vivarium/kafka-protocol/internal'
import { hasSpaceToLead } from '../../disk-space/full-disks.ts'
import { handler, type Service } from '../../requests/handler.ts'

export { permission } from '../traffic/20003-trace-producers.ts'

/**
 * Handles CheckReplicas, which a leader sends to find a healthy successor if its own disk is full or damaged
 * (`extensions/repair/resignations.ts`).
 */
const service = handler(checkReplicas, [0, 0], ({ partitions }, _context, { replicas }) => ({
  areFit: partitions.map(({ topic, partition }) => {
    const log = replicas.partition(topic, partition)?.log
    return log !== undefined && hasSpaceToLead(log) && !log.isDamaged
  }),
}))

export default { ...service, isAnnounced: () => false } satisfies Service
