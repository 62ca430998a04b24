import { formatAddress } from '@vivarium/platform'
import { formatZxid } from '@vivarium/zookeeper-protocol'
import type { ClientConnection } from '../clients/connection.ts'
import { electionAddresses, quorumAddresses } from '../members/configuration.ts'
import type { Watcher } from '../tree/watches.ts'
import { type Json, NumberText } from './json.ts'
import { decimal } from './metrics.ts'
import { versionText } from './version.ts'
import type { AdminView } from './view.ts'

type Fields = { readonly [key: string]: Json }

interface Command {
  /** Other names of the command, including its four-letter word. */
  readonly aliases: readonly string[]
  /** Whether a server without a quorum rejects it. */
  readonly needsServing: boolean
  readonly answer: (view: AdminView) => Fields | Promise<Fields>
}

const traceMask = 306

function command(answer: Command['answer'], ...aliases: string[]): Command {
  return { aliases, needsServing: true, answer }
}

function always(answer: Command['answer'], ...aliases: string[]): Command {
  return { aliases, needsServing: false, answer }
}

/** The commands of Apache's AdminServer. A response with an `error` also has status 200. */
const commands: Readonly<Record<string, Command>> = {
  configuration: command(
    async view => {
      const rows = await view.configuration()
      const left = new Set(['secureClientPort', 'dataDirSize', 'dataLogSize'])
      return Object.fromEntries(
        rows.filter(([key]) => !left.has(key)).map(([key, value]) => [snake(key), value]),
      )
    },
    'conf',
    'config',
  ),
  connection_stat_reset: command(view => {
    for (const connection of view.connections()) connection.resetStats()
    return {}
  }, 'crst'),
  connections: command(
    view => ({ connections: view.connections().map(detailed), secure_connections: [] }),
    'cons',
  ),
  dirs: command(async view => {
    const { data, log } = await view.dataSizes()
    return { datadir_size: data, logdir_size: log }
  }),
  dump: command(view => {
    const { expiring, ephemerals } = view.sessions()
    return {
      expiry_time_to_session_ids: Object.fromEntries(expiring ?? []),
      session_id_to_ephemeral_paths: Object.fromEntries(
        [...ephemerals].map(([id, paths]) => [String(id), [...paths]]),
      ),
    }
  }),
  environment: always(view => Object.fromEntries(view.environment()), 'env', 'envi'),
  get_trace_mask: always(() => ({ tracemask: traceMask }), 'gtmk'),
  is_read_only: command(view => ({ read_only: view.summary().mode === 'read-only' }), 'isro'),
  last_snapshot: command(async view => {
    const last = await view.lastSnapshot()
    if (last === null) return { error: 'There is no snapshot yet' }
    return { zxid: formatZxid(last.zxid), timestamp: Math.floor(last.wallMs / 1000) }
  }, 'lsnp'),
  leader: command(view => {
    const leader = view.leader()
    if (leader === null) return { error: 'server is not initialized' }
    return { is_leader: leader.isThis, leader_id: leader.id, leader_ip: leader.host }
  }, 'lead'),
  monitor: always(
    view => Object.fromEntries(view.monitor().map(([key, value]) => [key, exact(value)])),
    'mntr',
  ),
  observer_connection_stat_reset: command(() => ({}), 'orst'),
  observers: command(view => {
    const synced = view.monitor().find(([key]) => key === 'synced_observers')?.[1] ?? 0
    if (synced === 0) return { synced_observers: 0, observers: [] }
    return { synced_observers: synced, error: 'This server cannot list its observers yet, only count them' }
  }, 'obsr'),
  restore: command(() => ({ error: 'Send the snapshot over HTTP, with POST' }), 'rest'),
  ruok: always(() => ({})),
  server_stats: command(serverStats, 'srvr'),
  set_trace_mask: always(
    () => ({ error: 'This server has no trace mask. To log every write, set audit.enable=true' }),
    'stmk',
  ),
  snapshot: command(() => ({ error: 'Request it over HTTP' }), 'snap'),
  stat_reset: command(view => {
    view.resetStats()
    return {}
  }, 'srst'),
  stats: command(
    async view => ({
      ...(await serverStats(view)),
      connections: view.connections().map(brief),
      secure_connections: [],
    }),
    'stat',
  ),
  system_properties: always(view => Object.fromEntries(view.environment()), 'sysp'),
  voting_view: command(view => ({
    current_config: Object.fromEntries(
      view.members().map(member => [
        String(member.sid),
        {
          server_addresses: quorumAddresses(member).map(formatAddress),
          election_addresses: electionAddresses(member).map(formatAddress),
          client_address: member.client === null ? '' : formatAddress(member.client),
          learner_type: member.isObserver ? 'observer' : 'participant',
        },
      ]),
    ),
  })),
  watch_summary: command(view => {
    const { data } = view.watches()
    return { num_connections: data.watcherCount, num_paths: data.pathCount, num_total_watches: data.count }
  }, 'wchs'),
  watches: command(view => {
    const { data } = view.watches()
    const rows = data.watchers().map(watcher => [sessionOf(watcher), [...data.pathsOf(watcher).keys()]])
    return { session_id_to_watched_paths: Object.fromEntries(rows) }
  }, 'wchc'),
  watches_by_path: command(view => {
    const { data } = view.watches()
    const sessionsAt = (path: string) =>
      Array.from(data.watchersOf(path), watcher => (watcher as ClientConnection).sessionId)
    return { path_to_session_ids: Object.fromEntries(data.paths().map(path => [path, sessionsAt(path)])) }
  }, 'wchp'),
}

export const commandNames: readonly string[] = Object.keys(commands).sort()

const byName = new Map(
  Object.entries(commands).flatMap(([name, { aliases }]) =>
    [name, ...aliases].map(alias => [alias, name] as const),
  ),
)

/** The commands that only report health and figures. The others name znodes, clients or settings, or reset figures. */
const figures: ReadonlySet<string> = new Set([
  'dirs',
  'get_trace_mask',
  'is_read_only',
  'last_snapshot',
  'leader',
  'monitor',
  'observers',
  'ruok',
  'server_stats',
  'voting_view',
  'watch_summary',
])

/** Whether a command, by its name or an alias, exists and reveals more than health and figures. */
export function isConfidential(asked: string): boolean {
  const name = byName.get(asked)
  return name !== undefined && !figures.has(name)
}

/** Runs one of Apache's commands, and reports errors in Apache's words. */
export async function answerCommand(asked: string, view: AdminView): Promise<Fields> {
  const name = byName.get(asked)
  if (name === undefined) return { command: asked, error: `Unknown command: ${asked}` }
  const { needsServing, answer } = commands[name]!
  if (needsServing && !view.isServing())
    return { command: name, error: 'This ZooKeeper instance is not currently serving requests' }
  const { error = null, ...fields } = await answer(view)
  return { ...fields, command: name, error }
}

async function serverStats(view: AdminView): Promise<Fields> {
  const { latency, received, sent, connections, outstanding, zxid, mode, nodeCount, proposalSizes } =
    view.summary()
  const monitored = new Map(view.monitor())
  const { data, log } = await view.dataSizes()
  const number = (key: string) => exact(monitored.get(key) ?? 0)
  const responses = {
    last_buffer_size: number('last_client_response_size'),
    min_buffer_size: number('min_client_response_size'),
    max_buffer_size: number('max_client_response_size'),
  }
  return {
    version: versionText,
    read_only: mode === 'read-only',
    server_stats: {
      packets_sent: sent,
      packets_received: received,
      fsync_threshold_exceed_count: 0,
      client_response_stats: responses,
      provider_null: false,
      data_dir_size: data,
      log_dir_size: log,
      last_processed_zxid: zxid,
      outstanding_requests: outstanding,
      server_state: mode,
      avg_latency: new NumberText(decimal(latency.average)),
      max_latency: Math.round(latency.max),
      min_latency: Math.round(latency.min),
      num_alive_client_connections: connections,
      uptime: number('uptime'),
      auth_failed_count: number('auth_failed_count'),
      non_mtlsremote_conn_count: 0,
      non_mtlslocal_conn_count: 0,
    },
    client_response: responses,
    ...(mode === 'leader' && {
      proposal_stats: {
        last_buffer_size: proposalSizes.last,
        min_buffer_size: proposalSizes.min,
        max_buffer_size: proposalSizes.max,
      },
    }),
    node_count: nodeCount,
  }
}

function brief(connection: ClientConnection): Fields {
  return {
    remote_socket_address: connection.remoteText.slice(1),
    interest_ops: connection.isReadable ? 1 : 0,
    outstanding_requests: connection.requests.waitingCount,
    packets_received: connection.received,
    packets_sent: connection.sent,
  }
}

function detailed(connection: ClientConnection): Fields {
  const { latencyMs, lastXid, lastZxid, lastMs, lastLatencyMs, lastOperation } = connection.answers
  return {
    ...brief(connection),
    session_id: connection.sessionId,
    last_operation: lastOperation,
    established: connection.establishedWallMs,
    session_timeout: connection.sessionTimeoutMs,
    last_cxid: lastXid,
    last_zxid: lastZxid,
    last_response_time: Math.round(lastMs),
    last_latency: Math.round(lastLatencyMs),
    min_latency: Math.round(latencyMs.min),
    avg_latency: Math.round(latencyMs.average),
    max_latency: Math.round(latencyMs.max),
  }
}

function sessionOf(watcher: Watcher): string {
  return String((watcher as ClientConnection).sessionId)
}

/** Formats averages as text, to keep `0.0`. */
function exact(value: string | number): Json {
  return typeof value === 'string' && /^-?\d+\.\d+$/.test(value) ? new NumberText(value) : value
}

function snake(name: string): string {
  return name.replace(/[A-Z]/g, letter => `_${letter.toLowerCase()}`)
}
