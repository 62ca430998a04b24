// Configures a broker from the variables of Apache's and Confluent's images (KAFKA_…) and Bitnami's (KAFKA_CFG_…).
import { join } from 'node:path'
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

/** Bitnami's image begins with Apache's sample configuration, which suits one broker. */
const oneReplica = {
  'offsets.topic.replication.factor': 1,
  'share.coordinator.state.topic.replication.factor': 1,
  'share.coordinator.state.topic.min.isr': 1,
  'transaction.state.log.replication.factor': 1,
  'transaction.state.log.min.isr': 1,
}

/** The single node that Apache's image runs without any variable. */
const singleNode = {
  'process.roles': 'broker,controller',
  'node.id': 1,
  'controller.listener.names': 'CONTROLLER',
  'advertised.listeners': 'PLAINTEXT://localhost:9092',
  ...oneReplica,
}

export interface BrokerPlan extends Plan {
  /** The id with which a single node's empty directories are formatted. */
  readonly clusterId: string | null
}

export function planBroker(container: Container): BrokerPlan {
  const notes = foreignVariables(container, /^ZOO(KEEPER)?_/)
  const variables = variablesIn(container, /^KAFKA_(CFG_)?/).filter(({ name }) => !name.endsWith('_OPTS'))
  const mounted = mountedConfig(container, configFiles, notes)
  const isBitnami = Object.keys(container.env).some(name =>
    /^(KAFKA_CFG_|ALLOW_PLAINTEXT_LISTENER$)/.test(name),
  )
  const config = new PropertiesFile({
    'vivarium.http.host': '0.0.0.0',
    'vivarium.http.port': httpPort(container),
    ...(mounted.size === 0 && isBitnami && oneReplica),
    ...(mounted.size === 0 && variables.every(({ rest }) => javaOnly.test(rest)) && singleNode),
  })
  config.setVerbatim('log.dirs', logDirectory(container, notes))
  for (const [key, { value, where }] of mounted) config.setVerbatim(key, value, where)
  let clusterId = container.env.CLUSTER_ID ?? null
  for (const { name, rest, value } of variables) {
    const secret = secrets.get(rest)
    if (rest === 'KRAFT_CLUSTER_ID' || rest === 'CLUSTER_ID') clusterId = value
    else if (secret !== undefined) config.setVerbatim(secret, readSecret(container, name, value), name)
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
      config.set(key, value, name)
    }
  }
  const isKraft = config.get('process.roles') !== undefined
  if (config.get('node.id') === undefined && config.get('broker.id') === undefined) {
    // Data from another image has the id that its broker generated.
    const owner = /^broker\.id=(\d+)/m.exec(
      container.read(join(config.get('log.dirs')!.split(',')[0]!, 'meta.properties')) ?? '',
    )?.[1]
    // Bitnami's brokers generate theirs, so that one service can have several.
    const isGenerated =
      owner === undefined ? isBitnami && !isKraft && ordinalOf(container) === null : Number(owner) > 1000
    config.set('broker.id', isGenerated ? '-1' : String(ordinalOf(container) ?? owner ?? 0))
  }
  const advertised = config.get('advertised.listeners')
  if (config.get('listeners') === undefined && advertised !== undefined)
    config.set(
      'listeners',
      advertised.replace(/:\/\/[^,]*:/g, '://0.0.0.0:'),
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

/** A volume at another image's path is meant for the data. Data that is already in the image's own volume stays there. */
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
  return name.endsWith('_FILENAME') ? path : container.read(path)!.replace(/[\r\n]+$/, '')
}
