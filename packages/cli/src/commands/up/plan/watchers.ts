import { join } from 'node:path'
import { adminSecurity, superUsers } from '@vivarium/broker/protected-cluster'
import { formatAddress } from '@vivarium/platform'
import { isLoopback } from '@vivarium/platform/internal/base'
import { typed } from '../../../installation.ts'
import { receiverAt } from '../../../webhook.ts'
import { ownCertificates } from '../protection.ts'
import { dataFlag } from '../running-cluster.ts'
import {
  metricsPortDistance,
  type PathBelow,
  type Plan,
  type PlannedProcess,
  planSingle,
  type UpOptions,
} from './planned.ts'
import { registryUrl } from './registry.ts'

/** The servers and brokers that the monitor and the dashboard watch. */
interface Watched {
  servers: readonly PlannedProcess[]
  brokers: readonly PlannedProcess[]
}

/** The supervisor restarts a process within seconds, so one that stays down for longer has been stopped. */
export const restartSeconds = 15

/** Plans the monitor. */
export function planMonitor(options: UpOptions, watched: Watched, alertsFile: string, at: PathBelow): Plan {
  const { host, monitorPort, protection } = options
  const scheme = protection === null ? 'http' : 'https'
  const settings = {
    ...common(options, watched),
    brokers: watched.brokers.map(({ name, logFile, address }) => ({
      name,
      logFile,
      metrics: `${scheme}://${options.host}:${address!.port + metricsPortDistance}/metrics`,
    })),
    stateDirectory: at('monitor'),
    alertsFile,
    restartSeconds,
    ...(options.withDashboard && {
      dashboardUrl:
        options.publicUrl ?? `${scheme}://${formatAddress({ host, port: options.dashboardPort })}`,
    }),
    ...(monitorPort !== undefined && {
      http: {
        host,
        port: monitorPort,
        ...(protection !== null && {
          tls: { ...protection.protection.server, ca: ownCertificates(protection.protection).ca },
        }),
      },
    }),
    ...(options.webhook !== null && { receivers: [receiverAt(options.webhook)] }),
  }
  return planSingle('monitor', null, { file: 'monitor.json', text: json(settings) }, at)
}

/** Plans the dashboard. In a protected cluster it uses TLS and requires its token, also on this machine. */
export function planDashboard(options: UpOptions, watched: Watched, at: PathBelow): Plan {
  const { host, dashboardPort: port, monitorPort, protection } = options
  const settings = {
    ...common(options, watched),
    host,
    port,
    ...(options.withMonitor &&
      monitorPort !== undefined && {
        monitor: `${protection === null ? 'http' : 'https'}://${formatAddress({ host, port: monitorPort })}`,
      }),
    publicUrl: options.publicUrl,
    readOnly: options.readOnly,
    restartCommand: `${typed.vivarium} restart {name}${dataFlag(options.dataDirectory)}`,
    formatsDirectory: at('formats'),
    ...(watched.servers.length > 0 && {
      znodeHistory: watched.servers.map(({ name }) => ({ dataDir: at(name) })),
    }),
    tokenFile: dashboardToken(options),
    asksForToken: asksForToken(options),
    auditFile: at('logs', 'dashboard-audit.jsonl'),
    ...(options.asksForNames && { peopleFile: peopleFile(options) }),
    ...(protection !== null && { tls: protection.protection.server, superUsers }),
  }
  return planSingle('dashboard', { host, port }, { file: 'dashboard.json', text: json(settings) }, at)
}

/**
 * Whether the dashboard requires its access token. If users log in with their own names, no token is
 * required. Otherwise, the token is required if the cluster is secure or if other machines can reach the
 * dashboard, also through a proxy.
 */
export function asksForToken({ protection, host, publicUrl, asksForNames }: UpOptions): boolean {
  if (asksForNames) return false
  const hosts = publicUrl == null ? [host] : [host, new URL(publicUrl).hostname]
  return protection !== null || !hosts.every(isLoopback)
}

/** Returns the path of the file with that token. */
export function dashboardToken({ dataDirectory }: Pick<UpOptions, 'dataDirectory'>): string {
  return join(dataDirectory, 'dashboard-token')
}

/** Returns the path of the file with the dashboard's users. */
export function peopleFile({ dataDirectory }: Pick<UpOptions, 'dataDirectory'>): string {
  return join(dataDirectory, 'people.json')
}

/** Settings that monitor and dashboard share: the cluster, and how to connect to it. */
function common(options: UpOptions, { servers, brokers }: Watched) {
  const { protection, kafkaConnect } = options
  const schemaRegistry = options.schemaRegistry ?? (options.withRegistry ? registryUrl(options) : null)
  const addressOf = ({ address }: PlannedProcess) => `${address!.host}:${address!.port}`
  const cluster = {
    cluster: 'vivarium',
    servers: servers.map((server, index) => ({
      name: server.name,
      myid: index + 1,
      address: addressOf(server),
      logFile: server.logFile,
      auditFile: server.auditFile,
    })),
    bootstrapServers: brokers.map(addressOf),
    ...(schemaRegistry !== null && { schemaRegistry }),
    kafkaConnect,
  }
  if (protection === null) return cluster
  const tls = ownCertificates(protection.protection)
  const { sasl } = adminSecurity(protection.protection)
  return { ...cluster, client: { tls, sasl }, zookeeper: { tls } }
}

function json(value: unknown): string {
  return `${JSON.stringify(value, null, 2)}\n`
}
