import type { ClientRecord } from '@vivarium/kafka-client/monitoring'
import { ownersOfEphemerals } from '../collect/zookeeper/command-activity.ts'
import type { SessionEnd } from '../collect/zookeeper/ended-sessions.ts'
import type { Activity } from '../records/activity.ts'

const maxClients = 100
/** The limits on the sessions that a sample describes one by one. The others are only counted. */
const maxDescribed = { perClient: 20, perSample: 1_000 }
const maxUserLength = 256
const idle = { connections: 0, requests: 0, bytes: 0, errors: 0, watches: 0, ephemerals: 0 }

/**
 * Returns the part of the ensemble's activity that is published: the busiest addresses, and all whose sessions have
 * ended. Paths and session ids are left out, because ZooKeeper's ACLs decide who may see them, and a topic cannot
 * enforce these ACLs. `ends` is null if the servers do not report them.
 */
export function clientRecordsOf(
  { clients, missing }: Activity,
  ends: readonly SessionEnd[] | null,
  cluster: string,
  ts: number,
): ClientRecord[] {
  const hasCounts = missing.length === 0
  const hasEphemerals = !missing.some(gap => gap.includes(ownersOfEphemerals))
  const weightOf = ({ requests, connections }: Activity['clients'][number]) => requests + connections
  const busiest = clients.toSorted((a, b) => weightOf(b) - weightOf(a)).slice(0, maxClients)
  const loads = new Map(clients.map(load => [load.client, load]))
  const endsOf = Map.groupBy(ends ?? [], ({ client = 'unknown' }) => client)
  let room = maxDescribed.perSample
  return Array.from(new Set([...busiest.map(({ client }) => client), ...endsOf.keys()]), client => {
    const { connections, requests, bytes, errors, watches, ephemerals } = loads.get(client) ?? idle
    const sessions = sessionsIn(endsOf.get(client) ?? [], Math.min(room, maxDescribed.perClient))
    room -= sessions.endedSessions.length
    return {
      ts,
      cluster,
      client,
      connections,
      requestsPerSecond: requests,
      bytesPerSecond: hasCounts ? bytes : null,
      errorsPerSecond: hasCounts ? errors : null,
      watches: hasCounts ? watches : null,
      ephemerals: hasEphemerals ? ephemerals : null,
      ...(ends !== null && sessions),
    }
  })
}

function sessionsIn(ends: readonly SessionEnd[], maxListed: number) {
  const { expired = [], closed = [] } = Object.groupBy(ends, end => (end.isExpired ? 'expired' : 'closed'))
  return {
    expiredSessions: expired.length,
    closedSessions: closed.length,
    endedSessions: [...expired, ...closed].slice(0, maxListed).map(end => ({
      ts: end.endedAtMs,
      isExpired: end.isExpired,
      timeoutMs: end.timeoutMs,
      ephemerals: end.ephemerals,
      user: end.user?.slice(0, maxUserLength) ?? null,
    })),
  }
}
