import { peerHeartbeat } from '@vivarium/kafka-protocol/internal'
import { handler, type Service } from '../../requests/handler.ts'

export { permission } from '../traffic/20003-trace-producers.ts'

/**
 * Answers a heartbeat from another broker. The response waits for the disks, so that the other brokers treat
 * a hung disk like a frozen process (`extensions/failover/crash-detector.ts`).
 */
const service = handler(peerHeartbeat, [0, 0], async (_request, { clientId }, broker) => {
  const { replicas, reachability } = broker
  reachability.heardFrom(clientId)
  await Promise.all(replicas.directories().map(({ progress }) => progress.probe()))
  return {}
})

export default { ...service, isAnnounced: () => false } satisfies Service
