import type { ClientRecord } from '@vivarium/kafka-client/monitoring'
import { ownersOfEphemerals } from '../collect/zookeeper/command-activity.ts'
import type { Activity } from '../records/activity.ts'

const maxClients = 100

/**
 * Returns the part of the ensemble's activity that is published. Paths, sessions and users are left out, because
 * ZooKeeper's ACLs decide who may see them, and a topic cannot enforce these ACLs.
 */
export function clientRecordsOf({ clients, missing }: Activity, cluster: string, ts: number): ClientRecord[] {
  const hasCounts = missing.length === 0
  const hasEphemerals = !missing.some(gap => gap.includes(ownersOfEphemerals))
  const weightOf = ({ requests, connections }: Activity['clients'][number]) => requests + connections
  return clients
    .toSorted((a, b) => weightOf(b) - weightOf(a))
    .slice(0, maxClients)
    .map(({ client, connections, requests, bytes, errors, watches, ephemerals }) => ({
      ts,
      cluster,
      client,
      connections,
      requestsPerSecond: requests,
      bytesPerSecond: hasCounts ? bytes : null,
      errorsPerSecond: hasCounts ? errors : null,
      watches: hasCounts ? watches : null,
      ephemerals: hasEphemerals ? ephemerals : null,
    }))
}
