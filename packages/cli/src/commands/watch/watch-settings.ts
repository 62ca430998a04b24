// Builds the settings file that the monitor and the dashboard share, from the command-line options and from
// cluster discovery.
import { randomBytes } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { join, resolve } from 'node:path'
import { KafkaError } from '@vivarium/kafka-client'
import { clientSecurity } from '@vivarium/monitor/internal/settings'
import { formatAddress, isWildcard } from '@vivarium/platform'
import { splitList } from '@vivarium/platform/internal/base'
import { parseConnectString } from '@vivarium/zookeeper-client'
import type { CommandIo } from '../../io.ts'
import { clientProperties, warnOfUnused } from '../../kafka-tools/client-properties.ts'
import { watchDirectoryOf, watchesDirectory } from '../../local-cluster/watches.ts'
import { UsageError } from '../../tool/options.ts'
import { profileNamed } from '../../tool/profiles.ts'
import { type Given, ToolError } from '../../tool/tool.ts'
import { kafkaSettings, zooKeeperSettings } from '../../watched-access.ts'
import { receiverAt } from '../../webhook.ts'
import { sparePort } from '../up/ports.ts'
import { type Coverage, coverageOf } from './coverage.ts'
import { discoverEnsemble } from './discover-ensemble.ts'
import { discoverKafka, type FoundKafka } from './discover-kafka.ts'
import { isOwnMachine } from './own-machine.ts'
import type { watchSpec } from './watch-options.ts'

type Options = Given<typeof watchSpec>

/** The cluster that the command line names. */
export interface Target {
  bootstrapServers: string | null
  zookeeper: string | null
  commandConfig: string | null
  zkTlsConfigFile: string | null
  dataDirectory: string
}

interface LoggingServer {
  host: string
  logFile?: string | undefined
}

/** The cluster does not respond. */
export class UnreachableError extends ToolError {}

const webhookFormats = ['alertmanager', 'alertmanager-api', 'slack', 'teams']
const loopback = '127.0.0.1'

export async function targetOf(options: Options): Promise<Target> {
  const hasAddress = options.has('bootstrap-server') || options.has('zookeeper')
  const name = options.value('cluster') ?? (hasAddress ? null : process.env.VIVARIUM_CLUSTER)
  const profile = name ? await profileNamed(name) : {}
  const bootstrapServers = options.filled('bootstrap-server') ?? profile.bootstrapServers ?? null
  const zookeeper = options.filled('zookeeper') ?? profile.zookeeper ?? null
  const addresses = bootstrapServers ?? zookeeper
  if (addresses === null) throw new UsageError('Give --bootstrap-server, --zookeeper, or both')
  return {
    bootstrapServers,
    zookeeper,
    commandConfig: options.filled('command-config') ?? profile.commandConfig ?? null,
    zkTlsConfigFile: options.filled('zk-tls-config-file') ?? profile.zkTlsConfigFile ?? null,
    dataDirectory: resolve(options.filled('data') ?? dataDirectoryFor(addresses)),
  }
}

/**
 * Returns the first address in a list. Strips any protocol prefix, such as `PLAINTEXT://`, and any chroot.
 */
function firstAddressIn(addresses: string): string {
  const [first = ''] = splitList(addresses, /[,;]/)
  return first.replace(/^\w+:\/\//, '').replace(/\/.*/, '')
}

/** The default name of a cluster: its first host. */
export function clusterNameOf(addresses: string): string {
  return firstAddressIn(addresses).replace(/:\d+$/, '')
}

/**
 * Returns the default data directory for a cluster. For an address that begins with a protocol such as
 * `PLAINTEXT://`, earlier releases named the directory after the protocol. If only such an old directory
 * exists, and its settings are for this cluster, returns the old directory.
 */
export function dataDirectoryFor(addresses: string, root = watchesDirectory): string {
  const directoryOf = (address: string) => watchDirectoryOf(address, root)
  const first = firstAddressIn(addresses)
  const own = directoryOf(first)
  const earlier = directoryOf(addresses.split(/[,/]/)[0]!)
  const settings = join(earlier, 'watch.json')
  if (existsSync(own) || !existsSync(settings)) return own
  return readFileSync(settings, 'utf8').includes(`"${first}"`) ? earlier : own
}

/**
 * Discovers the cluster and builds the settings for watching it. Rejects with an UnreachableError if the
 * Kafka cluster or ZooKeeper ensemble on the command line does not respond.
 */
export async function discoverSettings(
  options: Options,
  target: Target,
  io: CommandIo,
): Promise<{ settings: object; coverage: Coverage }> {
  const webhook = webhookOf(options)
  const zookeeperProbe = options.filled('zookeeper-probe') ?? 'off'
  if (!['session', 'znode', 'off'].includes(zookeeperProbe))
    throw new UsageError(`--zookeeper-probe takes session or znode, not ${zookeeperProbe}`)
  const storesInCluster = options.has('store-in-cluster')
  if (storesInCluster && target.bootstrapServers === null)
    throw new UsageError('--store-in-cluster needs a Kafka cluster. Fix: add --bootstrap-server')
  const schemaRegistry = options.url('schema-registry')
  const kafkaConnect = options.url('kafka-connect')
  const metricsPort = options.integer('metrics-port', { min: 1, max: 65_535 })
  const [serverLogPort, brokerLogPort = serverLogPort] = logPortsOf(options)
  const properties = await clientProperties(target.commandConfig)
  warnOfUnused(properties, ['bootstrap.servers', 'client.id'], io)
  const [client, zookeeper] = [
    await kafkaSettings(properties),
    await zooKeeperSettings(target.zkTlsConfigFile),
  ]

  const { bootstrapServers } = target
  const kafka =
    bootstrapServers === null
      ? null
      : await discoverKafka({ bootstrapServers, ...clientSecurity(client) }).catch((error: Error) => {
          if (!(error instanceof KafkaError)) throw error
          const fix = 'check the address, and give TLS and SASL settings with --command-config'
          throw new UnreachableError(
            `Cannot reach Kafka at ${bootstrapServers}: ${error.message}. Fix: ${fix}`,
          )
        })
  const hosts = ensembleHosts(target.zookeeper, kafka)
  const found = hosts.length === 0 ? null : await discoverEnsemble(hosts, zookeeper)
  const ensemble = found?.servers.some(({ error }) => error === null) ? found : null
  if (target.zookeeper !== null && ensemble === null)
    throw new UnreachableError(
      `Cannot reach ZooKeeper at ${target.zookeeper}: ${found!.servers[0]!.error}. Fix: check the address, and give TLS settings with --zk-tls-config-file`,
    )

  const at = (host: string, port: number | null | undefined) =>
    port ? formatAddress({ host, port }) : undefined
  const logOf = ({ host, logFile }: LoggingServer, port: number | undefined) =>
    port === undefined ? { logFile } : { logAddress: at(host, port) }
  const brokers = kafka?.brokers ?? []
  const hasCredentials = client !== undefined || zookeeper !== undefined
  const own = await ownSettings(options, target.dataDirectory, hasCredentials)
  const settings = {
    cluster: options.filled('name') ?? clusterNameOf((bootstrapServers ?? target.zookeeper)!),
    servers: ensemble?.servers.map(server => ({
      name: server.name,
      myid: server.myid,
      address: formatAddress(server),
      ...logOf(server, serverLogPort),
    })),
    bootstrapServers: kafka === null ? undefined : brokers.map(formatAddress),
    client: kafka === null ? undefined : client,
    zookeeper: ensemble === null ? undefined : zookeeper,
    store: storesInCluster ? undefined : own.store,
    schemaRegistry: schemaRegistry ?? undefined,
    kafkaConnect: kafkaConnect ?? undefined,
    forMonitor: {
      brokers: brokers.map(broker => ({
        name: `broker-${broker.id}`,
        metrics: metricsPort === null ? undefined : `http://${at(broker.host, metricsPort)}/metrics`,
        ...logOf(broker, brokerLogPort),
      })),
      canary: options.has('canary'),
      zookeeperProbe,
      receivers: webhook === null ? [] : [{ ...webhook, minimum: 'warning' }],
      ...own.forMonitor,
    },
    forDashboard: own.forDashboard,
  }
  const has = {
    logs: serverLogPort !== undefined,
    metrics: metricsPort !== null,
    canary: options.has('canary'),
    receiver: webhook !== null,
  }
  const hiddenEnsemble = found !== null && ensemble === null ? hosts.map(formatAddress).join() : null
  return { settings, coverage: coverageOf({ kafka, ensemble, hiddenEnsemble, has }) }
}

function webhookOf(options: Options): { url: string; form?: string } | null {
  const url = options.url('webhook')
  const form = options.filled('webhook-format')
  if (form === null) return url === null ? null : receiverAt(url)
  if (url === null) throw new UsageError('--webhook-format needs --webhook')
  if (!webhookFormats.includes(form))
    throw new UsageError(`--webhook-format takes one of ${webhookFormats.join(', ')}, not ${form}`)
  return { url, form }
}

/**
 * Returns the settings of the processes on this machine, such as ports and directories. The monitor and the store hold
 * the cluster's logs and names. If the cluster demands credentials, both get a secret that other local users lack.
 */
async function ownSettings(options: Options, dataDirectory: string, hasCredentials: boolean) {
  const secret = hasCredentials ? randomBytes(18).toString('base64url') : undefined
  const host = options.filled('host') ?? loopback
  const port = options.integer('port', { min: 1, max: 65_535 }) ?? (await sparePort(host, 8080, []))
  const monitorPort = await sparePort(loopback, port + 1_000, [])
  const storePort = await sparePort(loopback, monitorPort + 1_000, [])
  const publicUrl = options.url('public-url') ?? undefined
  const usersFile = join(dataDirectory, 'people.json')
  return {
    store: {
      bootstrapServers: [`${loopback}:${storePort}`],
      client: secret && { sasl: { mechanism: 'PLAIN', username: 'watch', password: secret } },
      directory: join(dataDirectory, 'store'),
    },
    forMonitor: {
      stateDirectory: join(dataDirectory, 'monitor'),
      alertsFile: join(dataDirectory, 'alerts.json'),
      http: { host: loopback, port: monitorPort, token: secret },
      dashboardUrl:
        publicUrl ?? `http://${formatAddress({ host: isWildcard(host) ? hostname() : host, port })}`,
    },
    forDashboard: {
      host,
      port,
      publicUrl,
      monitor: `http://${loopback}:${monitorPort}`,
      monitorToken: secret,
      readOnly: !options.has('allow-changes'),
      allowsSilences: true,
      tokenFile: join(dataDirectory, 'dashboard-token'),
      formatsDirectory: join(dataDirectory, 'formats'),
      ...(existsSync(usersFile) && { peopleFile: usersFile }),
    },
  }
}

function ensembleHosts(given: string | null, kafka: FoundKafka | null) {
  try {
    if (given !== null) return parseConnectString(given).hosts
  } catch (error) {
    throw new UsageError(`--zookeeper: ${(error as Error).message}`)
  }
  if (kafka?.ensemble == null) return []
  const { connect, brokerHost } = kafka.ensemble
  // In a broker's `zookeeper.connect`, localhost and 0.0.0.0 refer to the broker's machine, so replace them
  // with the broker's host.
  return parseConnectString(connect).hosts.map(({ host, port }) => ({
    host: isOwnMachine(host) ? brokerHost : host,
    port,
  }))
}

function logPortsOf(options: Options): number[] {
  const text = options.value('log-port')
  const ports = text?.split(',').map(Number) ?? []
  if (ports.length <= 2 && ports.every(port => Number.isInteger(port) && port > 0 && port <= 65_535))
    return ports
  throw new UsageError(
    `--log-port takes one port or two, such as 9181 or 9181,9182, not ${text || 'nothing'}`,
  )
}
