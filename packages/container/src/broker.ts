// Configures a broker from the variables of Apache's and Confluent's images (KAFKA_…) and Bitnami's
// (KAFKA_CFG_…).
import { join } from 'node:path'
import { isKnownKey } from '@vivarium/broker/internal'
import type { Property } from '@vivarium/platform'
import { isLevelVariable, providersKey, referencesIn } from '@vivarium/platform/internal'
import {
  type Container,
  dataFolder,
  dottedKey,
  EnvironmentError,
  foreignVariables,
  httpPort,
  isOff,
  mountedConfig,
  ordinalOf,
  type Plan,
  PropertiesFile,
  variablesIn,
  withoutFinalLineBreak,
  withSaslPassword,
} from './environment.ts'

/** Variables for the JVM and its logging. The broker itself reads and reports those that end in `_OPTS`. */
const javaOnly = /^(JMX_|LOG4J_|TOOLS_LOG4J_|VERSION$|ENABLE_KRAFT$)/

/** Bitnami's own variables for users and certificates, which stand for no setting. */
const bitnamiSecurity =
  /^((CLIENT|INTER_BROKER|CONTROLLER|ZOOKEEPER|BROKER)_(USERS?|PASSWORDS?)|CERTIFICATE_PASSWORD|TLS_.*|ZOOKEEPER_(TLS_.*|PROTOCOL)|CLIENT_SASL_MECHANISM)(_FILE)?$/

/** These variables name a file in /etc/kafka/secrets: a key store, or a file with its password. */
const secrets: ReadonlyMap<string, string> = new Map([
  ['SSL_KEYSTORE_FILENAME', 'ssl.keystore.location'],
  ['SSL_TRUSTSTORE_FILENAME', 'ssl.truststore.location'],
  ['SSL_KEYSTORE_CREDENTIALS', 'ssl.keystore.password'],
  ['SSL_TRUSTSTORE_CREDENTIALS', 'ssl.truststore.password'],
  ['SSL_KEY_CREDENTIALS', 'ssl.key.password'],
])

/** Where the other images keep their data. */
const volumes = ['/var/lib/kafka/data', '/bitnami/kafka/data']

/** Where they take a server.properties from. */
const configFiles = ['/mnt/shared/config', '/bitnami/kafka/config', '/opt/bitnami/kafka/config'].map(folder =>
  join(folder, 'server.properties'),
)

/** The single node that Apache's image runs without any variable. */
const singleNode = {
  'process.roles': 'broker,controller',
  'node.id': 1,
  'controller.listener.names': 'CONTROLLER',
  'advertised.listeners': 'PLAINTEXT://localhost:9092',
}

export interface BrokerPlan extends Plan {
  /** The id with which a single node's empty directories are formatted. */
  readonly clusterId: string | null
}

export function planBroker(container: Container): BrokerPlan {
  const notes = foreignVariables(container, /^ZOO(KEEPER)?_/)
  const variables = variablesIn(container, /^KAFKA_(CFG_)?/).filter(
    ({ name }) => !name.endsWith('_OPTS') && !isLevelVariable(name),
  )
  const mounted = mountedConfig(container, configFiles, notes)
  const isBitnami = Object.keys(container.env).some(name =>
    /^(KAFKA_CFG_|ALLOW_PLAINTEXT_LISTENER$)/.test(name),
  )
  const config = new PropertiesFile({
    'vivarium.http.host': '0.0.0.0',
    'vivarium.http.port': httpPort(container),
    ...(mounted.size === 0 && variables.every(({ rest }) => javaOnly.test(rest)) && singleNode),
  })
  config.setVerbatim('log.dirs', logDirectory(container, notes))
  for (const [key, { value, where }] of mounted) config.setVerbatim(key, value, where)
  let clusterId = container.env.CLUSTER_ID ?? null
  const referenced = referencedVariables(variables, mounted)
  for (const { name, rest, value } of variables) {
    const secret = secrets.get(rest)
    if (rest === 'KRAFT_CLUSTER_ID' || rest === 'CLUSTER_ID') clusterId = value
    else if (secret !== undefined) config.setVerbatim(secret, readSecret(container, name, value), name)
    else if (referenced.has(name) && !isKnownKey(dottedKey(rest)))
      notes.push(`${name} is not a setting, and only supplies the references to it`)
    else if (bitnamiSecurity.test(rest) && !isOff(value))
      throw new EnvironmentError(
        `${name} defines security, and this image cannot honour it. Fix: give the ssl.… and sasl.… settings as KAFKA_… variables instead (docs/guides/security.md)`,
      )
    else if (bitnamiSecurity.test(rest) || javaOnly.test(rest))
      notes.push(`${name} has no effect in this image`)
    else {
      const key =
        rest === 'LOG_DIR' && container.env.KAFKA_LOG_DIRS === undefined ? 'log.dirs' : dottedKey(rest)
      const other = config.variableOf(key)
      if (other?.startsWith('KAFKA_') && config.get(key) !== value)
        throw new EnvironmentError(`${name} contradicts ${other}. Fix: remove one of them`)
      config.set(key, withSaslPassword(container, value, 'properties'), name)
    }
  }
  const isKraft = config.get('process.roles') !== undefined
  // Choose an id if none is configured. If the container uses Bitnami's variables, fall back to an id that is
  // generated through ZooKeeper, as Bitnami's image does. Several containers can then share one
  // configuration.
  if (config.get('node.id') === undefined && config.get('broker.id') === undefined)
    config.set('broker.id', String(defaultId(container, config, isBitnami && !isKraft)))
  addIdToPorts(config)
  keepMinIsr(container, config)
  const advertised = config.get('advertised.listeners')
  if (config.get('listeners') === undefined && advertised !== undefined)
    config.set(
      'listeners',
      // The colon before the port is the last one outside a reference to a config provider.
      advertised.replace(/:\/\/(?:\$\{[^}]*\}|[^,$])*:/g, '://0.0.0.0:'),
      config.variableOf('advertised.listeners'),
    )

  if (!isKraft && config.get('zookeeper.connect') === undefined)
    throw new EnvironmentError(
      'KAFKA_ZOOKEEPER_CONNECT is not set. Fix: name the ensemble, or set KAFKA_PROCESS_ROLES=broker,controller for a single node',
    )
  if (!isKraft && clusterId !== null)
    notes.push('The cluster id variable has no effect: the id is stored in ZooKeeper')
  const configFile = join(dataFolder(container), 'broker.conf')
  return {
    configFile,
    files: new Map([[configFile, String(config)]]),
    notes,
    clusterId: isKraft ? clusterId : null,
  }
}

/** The variables that settings refer to through a config provider. Their values may be secret. */
function referencedVariables(
  variables: readonly { rest: string; value: string }[],
  mounted: ReadonlyMap<string, Property>,
): Set<string> {
  const providers =
    variables.find(({ rest }) => dottedKey(rest) === providersKey) ?? mounted.get(providersKey)
  const references = [...variables, ...mounted.values()].flatMap(({ value }) =>
    referencesIn(value, providers?.value),
  )
  return new Set(references.filter(({ path }) => path === '').map(({ key }) => key))
}

/**
 * Chooses the broker id if none is configured. An id that is stored in the data directory has priority,
 * because a broker refuses to start on data with a different id.
 */
function defaultId(container: Container, config: PropertiesFile, generatesId: boolean): number {
  const generated = -1
  for (const directory of config.get('log.dirs')!.split(',')) {
    const properties = container.read(join(directory.trim(), 'meta.properties')) ?? ''
    const stored = /^broker\.id=(\d+)/m.exec(properties)?.[1]
    // A stored id above 1000 was generated through ZooKeeper, and is not allowed as `broker.id`. Return -1 in
    // that case, which makes the broker read its id from meta.properties.
    if (stored !== undefined) return Number(stored) > 1000 ? generated : Number(stored)
  }
  return ordinalOf(container) ?? (generatesId ? generated : 0)
}

/**
 * A release to which an older chart gave a minimum of 2 keeps it, because its topics with two replicas rely on it. A
 * former minimum of 1 gives way to the one that the brokers derive.
 */
function keepMinIsr({ env }: Container, config: PropertiesFile): void {
  if (env.VIVARIUM_FORMER_MIN_ISR === '2' && config.get('min.insync.replicas') === undefined)
    config.set('min.insync.replicas', '2', 'VIVARIUM_FORMER_MIN_ISR')
}

/**
 * Expands port placeholders in `advertised.listeners`: for broker 2, `{30094+id}` becomes 30096. This lets
 * pods that share one template advertise different node ports.
 */
function addIdToPorts(config: PropertiesFile): void {
  const advertised = config.get('advertised.listeners')
  if (advertised === undefined) return
  const variable = config.variableOf('advertised.listeners')
  const id = Number(config.get('node.id') ?? config.get('broker.id'))
  const replaced = advertised.replace(/\{(\d+)\+id\}/g, (placeholder, firstPort) => {
    if (id >= 0) return String(Number(firstPort) + id)
    throw new EnvironmentError(
      `${variable} has ${placeholder}, but the broker has no id yet. Fix: set KAFKA_BROKER_ID`,
    )
  })
  config.set('advertised.listeners', replaced, variable)
}

/**
 * Chooses the default for `log.dirs`. Uses Vivarium's own directory if that directory already exists, or if
 * VIVARIUM_DATA, KAFKA_LOG_DIRS or KAFKA_CFG_LOG_DIRS is set. Otherwise, looks for a volume that is mounted
 * where another vendor's Kafka image keeps its data. Without such a volume, falls back to Vivarium's own
 * directory.
 */
function logDirectory(container: Container, notes: string[]): string {
  // Not the root of the volume, which also holds the generated configuration.
  const own = join(dataFolder(container), 'kafka-logs')
  const { env } = container
  const isFixed =
    (env.VIVARIUM_DATA ?? env.KAFKA_LOG_DIRS ?? env.KAFKA_CFG_LOG_DIRS) !== undefined || container.exists(own)
  const volume = isFixed ? undefined : volumes.find(path => container.isOnVolume(path))
  if (volume !== undefined) notes.push(`The data is in the volume at ${volume}`)
  return volume ?? own
}

function readSecret(container: Container, name: string, file: string): string {
  const path = join('/etc/kafka/secrets', file)
  if (!container.exists(path))
    throw new EnvironmentError(`${name} names ${path}, which does not exist. Fix: mount the file there`)
  return name.endsWith('_FILENAME') ? path : withoutFinalLineBreak(container.read(path)!)
}
