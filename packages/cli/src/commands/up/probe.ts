import { Cluster } from '@vivarium/kafka-client'
import { type Address, formatAddress } from '@vivarium/platform'
import { askHttp } from '@vivarium/platform/internal'
import { reportIfBug } from '@vivarium/platform/internal/base'
import { nodeClock, nodeNetwork } from '@vivarium/platform/node'
import { type ClientTls, fourLetterWord } from '@vivarium/zookeeper-client'
import type { ClientSecurity } from '../../kafka-tools/client-security.ts'
import { metadataOf } from '../../kafka-tools/cluster.ts'
import { latest, offsetsAt, partitionsOf } from '../../kafka-tools/offsets.ts'
import type { PlannedProcess } from './plan/planned.ts'

const probeTimeoutMs = 2_000

/** If this topic has records, the monitor works. */
const monitoredTopic = 'zookeeper-logs'

/** How the supervisor connects to its processes. */
export interface OwnAccess {
  brokers: ClientSecurity
  /** Certificates for all other connections; null: without TLS. */
  tls: { ca: string; cert: string; key: string } | null
}

/**
 * Whether a process is ready. A ZooKeeper server is ready when it has finished its leader election. A broker
 * is ready when it knows all `brokers`. The monitor is ready when the log records that it has published can
 * be read through each broker. The registry and the dashboard are ready when they respond.
 */
export async function isReady(
  process: PlannedProcess,
  brokers: readonly Address[],
  { brokers: security, tls }: OwnAccess,
): Promise<boolean> {
  const { role, address } = process
  try {
    switch (role) {
      case 'server':
        return (await serverMode(address!, tls)) !== null
      case 'broker':
        return await knowsBrokers(address!, brokers.length, security)
      case 'monitor':
        return (await Promise.all(brokers.map(broker => hasLogRecords(broker, security)))).every(Boolean)
      case 'registry':
      case 'dashboard':
        // Any HTTP response shows that the dashboard is up. An error status may only mean that it requires a
        // token or that its web app has not been built.
        return await ask(address!, '/', tls).then(() => true)
    }
  } catch (error) {
    reportIfBug(error)
    // Not reachable yet. The caller decides how long to wait.
    return false
  }
}

/**
 * Returns `leader`, `follower`, `observer` or `standalone`; null during an election. Rejects if the server
 * does not respond.
 */
export async function serverMode(address: Address, tls: ClientTls): Promise<string | null> {
  const text = await fourLetterWord(address, 'srvr', {
    network: nodeNetwork,
    clock: nodeClock,
    timeoutMs: probeTimeoutMs,
    tls,
  })
  return /^Mode: (\S+)$/m.exec(text)?.[1] ?? null
}

/** Whether a broker accepts requests. */
export function answersKafka(address: Address, security: ClientSecurity): Promise<boolean> {
  return connected(address, security, cluster => metadataOf(cluster, []).then(() => true)).catch(error => {
    reportIfBug(error)
    return false
  })
}

function knowsBrokers(address: Address, count: number, security: ClientSecurity): Promise<boolean> {
  return connected(address, security, async cluster => {
    const { controllerId, brokers } = await metadataOf(cluster, [])
    return controllerId >= 0 && brokers.length >= count
  })
}

function hasLogRecords(address: Address, security: ClientSecurity): Promise<boolean> {
  return connected(address, security, async cluster => {
    const ends = await offsetsAt(cluster, await partitionsOf(cluster, [monitoredTopic]), latest)
    return [...ends.values()].some(end => end > 0)
  })
}

/** Lets these brokers get replicas again. */
export async function undrain(address: Address, security: ClientSecurity, brokers: number[]): Promise<void> {
  const { askRebalancer } = await import('@vivarium/jobs/internal')
  await connected(address, security, cluster => askRebalancer(cluster, { action: 'undrain', brokers }))
}

async function connected<T>(
  { host, port }: Address,
  security: ClientSecurity,
  question: (cluster: Cluster) => Promise<T>,
): Promise<T> {
  const options = { clientId: 'vivarium-up', requestTimeoutMs: probeTimeoutMs, retryForMs: 0, ...security }
  await using cluster = new Cluster({ bootstrapServers: `${host}:${port}`, ...options })
  return await question(cluster)
}

/** Describes the progress of a process that is stopping; null if it does not report any. */
export async function stoppingProgress(
  { pages }: PlannedProcess,
  tls: OwnAccess['tls'],
): Promise<string | null> {
  if (pages === null) return null
  try {
    const { status, text } = await ask(pages, '/ready', tls)
    return status === 503 ? (JSON.parse(text) as { reasons: string[] }).reasons.join(' ') : null
  } catch (error) {
    reportIfBug(error)
    // The process has exited in the meantime, or is too busy to respond.
    return null
  }
}

async function ask(
  address: Address,
  path: string,
  tls: OwnAccess['tls'],
): Promise<{ status: number; text: string }> {
  const url = `${tls === null ? 'http' : 'https'}://${formatAddress(address)}${path}`
  const { status, body } = await askHttp(url, { timeoutMs: probeTimeoutMs, agent: false, ...tls })
  return { status, text: body }
}
