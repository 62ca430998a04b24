// Configures the servers that are clients of a cluster: the monitor, the dashboard and the schema registry.
// The registry takes the same variables as in Confluent's image.

import { createHmac } from 'node:crypto'
import { join } from 'node:path'
import { receiverAt } from '@vivarium/cli/internal'
import { readMonitorSecrets } from '@vivarium/log-feed'
import {
  type Container,
  dataFolder,
  dottedKey,
  EnvironmentError,
  httpPort,
  isOff,
  type Plan,
  PropertiesFile,
  variablesIn,
  withoutFinalLineBreak,
  withSaslPassword,
} from './environment.ts'

/**
 * The key for the wildcard entry `*=…` in BROKER_METRICS and BROKER_LOGS. That entry applies to every broker
 * that has no entry of its own.
 */
const anyBroker = 'broker-*'

export function planRegistry(container: Container): Plan {
  const config = new PropertiesFile({ listeners: 'http://0.0.0.0:8081' })
  const variables = variablesIn(container, /^SCHEMA_REGISTRY_/)
  const { forJava = [], settings = [] } = Object.groupBy(variables, ({ rest }) =>
    /(^|_)OPTS$|^(JMX|LOG4J)_/.test(rest) ? 'forJava' : 'settings',
  )
  for (const { name, rest, value } of settings)
    config.set(dottedKey(rest), withSaslPassword(container, value, 'properties'), name)
  return {
    ...planOf(container, 'registry', String(config)),
    notes: forJava.map(({ name }) => `${name} has no effect in this image`),
  }
}

export function planMonitor(container: Container, access: object = {}): Plan {
  const {
    ALERTS_FILE = '/etc/vivarium/alerts.json',
    ALERT_WEBHOOK,
    DASHBOARD_URL,
    MONITOR_PAIR,
  } = container.env
  const { servers, ...cluster } = clusterOf(container, access)
  const serverLogs = container.env.ZOOKEEPER_LOGS ? list(container, 'ZOOKEEPER_LOGS') : []
  if (serverLogs.length > 0 && serverLogs.length !== servers.length)
    throw new EnvironmentError(
      'ZOOKEEPER_LOGS and ZOOKEEPER_SERVERS have different numbers of entries. Fix: give one address for each server',
    )
  const [metrics, logs] = [
    byBroker(container, 'BROKER_METRICS', 'url'),
    byBroker(container, 'BROKER_LOGS', 'host:port'),
  ]
  const otherBrokers = { metrics: metrics.get(anyBroker), logAddress: logs.get(anyBroker) }
  const names = new Set([...metrics.keys(), ...logs.keys()])
  const hasOtherBrokers = names.delete(anyBroker)
  const { token, isSecret } = monitorToken(container)
  const config = {
    servers: servers.map((server, index) => ({ ...server, logAddress: serverLogs[index] })),
    ...cluster,
    ...access,
    ...(!isOff(container.env.CANARY ?? '') && { canary: true }),
    brokers: [...names].map(name => ({
      name,
      metrics: metrics.get(name),
      logAddress: logs.get(name),
    })),
    ...(hasOtherBrokers && { otherBrokers }),
    stateDirectory: dataFolder(container),
    alertsFile: ALERTS_FILE,
    // The port is not 8080, because the dashboard may use that port in the same pod. The token gives access
    // to the collected logs. If no monitoring secret is configured, anybody can compute the token. In that
    // case, set the token only if the servers already serve the same logs without authentication.
    http: { host: '0.0.0.0', port: 9080, ...((isSecret || serverLogs.length > 0) && { token }) },
    ...(MONITOR_PAIR && { pair: { listen: ':9183', addresses: list(container, 'MONITOR_PAIR') } }),
    ...(DASHBOARD_URL && { dashboardUrl: DASHBOARD_URL }),
    ...servicesOf(container),
    ...(!isOff(container.env.EXPECTS_BACKUPS ?? 'false') && { expectsBackups: true }),
    ...(ALERT_WEBHOOK && { receivers: [receiverAt(ALERT_WEBHOOK)] }),
  }
  return planOf(container, 'monitor', withExtra(container, config))
}

export function planDashboard(container: Container, access: object = {}): Plan {
  const { DASHBOARD_READ_ONLY = '', DASHBOARD_URL, DASHBOARD_USERS_FILE, MONITOR_URL } = container.env
  const config = {
    ...clusterOf(container, access),
    ...access,
    ...(!isOff(DASHBOARD_READ_ONLY) && { readOnly: true }),
    ...(DASHBOARD_USERS_FILE && { peopleFile: DASHBOARD_USERS_FILE }),
    host: '0.0.0.0',
    port: Number(httpPort(container)),
    tokenFile: join(dataFolder(container), 'dashboard-token'),
    ...(MONITOR_URL && { monitor: MONITOR_URL, monitorToken: monitorToken(container).token }),
    ...(DASHBOARD_URL && { publicUrl: DASHBOARD_URL }),
    ...servicesOf(container),
  }
  return planOf(container, 'dashboard', withExtra(container, config))
}

function servicesOf({ env }: Container) {
  const { SCHEMA_REGISTRY, KAFKA_CONNECT_URL, VIVARIUM_SASL_PASSWORD = '' } = env
  const password = encodeURIComponent(withoutFinalLineBreak(VIVARIUM_SASL_PASSWORD))
  return {
    ...(SCHEMA_REGISTRY && { schemaRegistry: SCHEMA_REGISTRY.replace('{password}', password) }),
    ...(KAFKA_CONNECT_URL && { kafkaConnect: KAFKA_CONNECT_URL }),
  }
}

/**
 * Derives the token with which the dashboard reads logs from the monitor. The token may be sent without TLS,
 * so it is an HMAC of the monitor's secret rather than the secret itself. If no secret is configured, the
 * token is a constant and `isSecret` is false.
 */
function monitorToken({ env }: Container): { token: string; isSecret: boolean } {
  try {
    const [secret] = readMonitorSecrets(env)
    const token = createHmac('sha256', secret ?? 'none')
      .update('dashboard')
      .digest('hex')
    return { token, isSecret: secret !== undefined }
  } catch (error) {
    throw new EnvironmentError((error as Error).message)
  }
}

/**
 * Parses the variable `name`, which has the form `0=value,1=value,*=value`. Returns the values keyed by
 * broker name, such as `broker-0`.
 */
function byBroker(container: Container, name: string, form: string): Map<string, string> {
  const entries = (container.env[name] ? list(container, name) : []).map(pair => {
    const [, id, value] = /^(\d+|\*)=(.+)$/.exec(pair) ?? []
    if (id === undefined) throw new EnvironmentError(`${name}: ${pair} is not of the form id=${form}`)
    return [`broker-${id}`, value!] as const
  })
  return new Map(entries)
}

/**
 * Merges CONFIG_EXTRA, a JSON object for the settings that have no environment variable, into the generated
 * configuration. Its keys replace generated keys of the same name.
 */
function withExtra({ env }: Container, config: object): string {
  const text = env.CONFIG_EXTRA?.trim() || '{}'
  try {
    if (text.startsWith('{')) return JSON.stringify({ ...config, ...JSON.parse(text) })
  } catch {
    // Throw the error below instead: JSON.parse's message quotes its input, which may contain a password.
  }
  throw new EnvironmentError(
    'CONFIG_EXTRA is not a JSON object. Fix: write it as in {"cluster": "production"}',
  )
}

function planOf(container: Container, role: string, text: string): Plan {
  const configFile = join(dataFolder(container), `${role}.conf`)
  return { configFile, files: new Map([[configFile, text]]), notes: [] }
}

function clusterOf(container: Container, { client }: { client?: object }) {
  const { BOOTSTRAP_SERVERS, CLUSTER_NAME, STORE_BOOTSTRAP_SERVERS, ZOOKEEPER_SERVERS } = container.env
  const servers = (ZOOKEEPER_SERVERS ? list(container, 'ZOOKEEPER_SERVERS') : []).map(namedServer)
  const isWithoutKafka = !BOOTSTRAP_SERVERS && ZOOKEEPER_SERVERS && STORE_BOOTSTRAP_SERVERS
  return {
    ...(CLUSTER_NAME && { cluster: CLUSTER_NAME }),
    servers,
    bootstrapServers: isWithoutKafka ? [] : list(container, 'BOOTSTRAP_SERVERS'),
    ...(STORE_BOOTSTRAP_SERVERS && {
      // Without a Kafka cluster to watch, the client properties can only be meant for the store.
      store: {
        bootstrapServers: list(container, 'STORE_BOOTSTRAP_SERVERS'),
        ...(isWithoutKafka && { client }),
      },
    }),
  }
}

/** Reads `name=host:port`, or `host:port` for a server that is named after its host. */
function namedServer(entry: string): { name: string; address: string } {
  const [, name, address = entry] = /^([^=]+)=(.*)$/.exec(entry) ?? []
  return { name: name ?? address.split(':')[0]!, address }
}

function list({ env }: Container, name: string): string[] {
  const value = env[name]
  if (!value) throw new EnvironmentError(`${name} is not set. Fix: give addresses, separated by commas`)
  return value.split(',').map(entry => entry.trim())
}
