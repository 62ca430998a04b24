/** Adds up the requests, connections, watches and ephemeral znodes of each client and each path. */
import { getOrInsert } from '@vivarium/platform/internal/base'
import { type Id, parentOf } from '@vivarium/zookeeper-protocol'
import type { Database } from '../storage/database.ts'
import type { Paths, Watcher } from '../tree/watches.ts'
import { leaders, type TopCounts } from './top-counts.ts'
import { ownComponents, type Traffic } from './traffic.ts'

export const rowsPerMeasure = 25
const maxSessions = 100
/** The paths of watches and ephemeral znodes are estimated from this many connections, and paths of each. */
const sampledConnections = 1_000
const sampledPaths = 4

export interface Connection extends Watcher {
  readonly sessionId: bigint
  readonly identities: readonly Id[]
  readonly host: string
}

/** The load of a client or on a path. Requests, bytes and errors are per second. */
export class Load {
  connections = 0
  requests = 0
  bytes = 0
  errors = 0
  watches = 0
  ephemerals = 0
  /** For a client, the path of most of its requests, and the other way round. */
  partner: string | null = null
}

const measures = (['requests', 'bytes', 'errors', 'watches', 'ephemerals', 'connections'] as const).map(
  name => (entry: [string, Load]) => entry[1][name],
)

export interface Loads {
  clients: [string, Load][]
  applications: [string, Load][]
  paths: [string, Load][]
  /** The connections that hold most. */
  owners: Connection[]
}

export function measureLoads(
  database: Database,
  { windows, seconds }: ReturnType<Traffic['recent']>,
  connections: readonly Connection[],
  isOwn: (sessionId: bigint) => boolean,
): Loads {
  const clients = new Map<string, Load>()
  const applications = new Map<string, Load>()
  const paths = new Map<string, Load>()
  for (const window of windows) {
    addRates(clients, window.clients, seconds)
    addRates(applications, window.applications, seconds)
    addRates(paths, window.paths, seconds)
  }
  const step = Math.ceil(connections.length / sampledConnections)
  const holdings = new Map<Connection, number>()
  for (const [index, connection] of connections.entries()) {
    const { host, sessionId } = connection
    const ofHost = getOrInsert(clients, host, () => new Load())
    ofHost.connections++
    if (sessionId === 0n) continue
    const ofApplication = getOrInsert(applications, isOwn(sessionId) ? ownComponents : host, () => new Load())
    ofApplication.connections++
    let total = 0
    for (const [kind, held] of holdingsOf(database, connection)) {
      ofHost[kind] += held.size
      ofApplication[kind] += held.size
      total += held.size
      if (held.size > sampledConnections) addHeld(paths, kind, held, 1)
      else if (index % step === 0) addHeld(paths, kind, held, step)
    }
    holdings.set(connection, total)
  }
  return {
    clients: leaders([...clients], measures, rowsPerMeasure),
    applications: leaders([...applications], measures, rowsPerMeasure),
    paths: leaders([...paths], measures, rowsPerMeasure),
    owners: leaders([...holdings.keys()], [connection => 1 + holdings.get(connection)!], maxSessions),
  }
}

export function holdingsOf(
  { tree, watches }: Database,
  connection: Connection,
): ['watches' | 'ephemerals', Paths][] {
  return [
    ['ephemerals', tree.ephemeralsOf(connection.sessionId)],
    ['watches', watches.data.pathsOf(connection)],
    ['watches', watches.children.pathsOf(connection)],
  ]
}

function addRates(loads: Map<string, Load>, counted: TopCounts, seconds: number): void {
  for (const [key, { requests, bytes, errors, partner }] of counted.entries) {
    const load = getOrInsert(loads, key, () => new Load())
    if (requests / seconds >= load.requests) load.partner = partner || null
    load.requests += requests / seconds
    load.bytes += bytes / seconds
    load.errors += errors / seconds
  }
}

/** Ephemeral znodes count for their parents, and so do the watches of a client that has many. */
function addHeld(
  paths: Map<string, Load>,
  kind: 'watches' | 'ephemerals',
  held: Paths,
  weight: number,
): void {
  const count = Math.min(held.size, held.size > sampledConnections ? sampledConnections / 10 : sampledPaths)
  for (const path of held.keys().take(count)) {
    const isFolded = kind === 'ephemerals' || held.size > sampledPaths
    const load = getOrInsert(paths, isFolded ? (parentOf(path) ?? '/') : path, () => new Load())
    load[kind] += (weight * held.size) / count
  }
}
