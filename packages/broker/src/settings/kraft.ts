// Reads configurations written for KRaft, such as Kafka 4's. The configuration of a single-node cluster works
// unchanged: an embedded ZooKeeper server replaces the KRaft controller. Any other KRaft configuration is
// rejected with an error that lists what to change.
import { hostname } from 'node:os'
import { ConfigError, type Property, parseAddress } from '@vivarium/platform'
import { splitList } from '@vivarium/platform/internal/base'

type Properties = ReadonlyMap<string, Property>

/**
 * The address of the embedded server. It exists only inside the broker's process: no name below `.invalid`
 * resolves (RFC 2606).
 */
export const embeddedZooKeeper = { host: 'embedded-zookeeper.invalid', port: 2181 } as const
export const embeddedConnect = `${embeddedZooKeeper.host}:${embeddedZooKeeper.port}`

const quorumKeys = ['controller.quorum.voters', 'controller.quorum.bootstrap.servers']
const kraftKeys = ['process.roles', ...quorumKeys, 'controller.listener.names']
const listenerKeys = ['listeners', 'advertised.listeners']
const authorizers = {
  kraft: 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  zookeeper: 'kafka.security.authorizer.AclAuthorizer',
}
/** The default of `reserved.broker.max.id`, a limit that KRaft does not have. */
const maxBrokerId = 1000

/**
 * Returns the properties of a broker in ZooKeeper mode. Throws a ConfigError for a KRaft configuration of
 * several nodes.
 */
export function withoutKraft(file: string, properties: Properties): Properties {
  const key = ['process.roles', ...quorumKeys].find(candidate => listIn(properties, candidate).length > 0)
  if (key === undefined) return properties
  const changes = changesFor(properties)
  const obstacle = singleNodeObstacle(properties)
  if (obstacle !== null) throw refusal(file, properties, key, obstacle, changes)

  const changed = new Map(properties)
  for (const [name, value] of changes) {
    if (value === null) changed.delete(name)
    else changed.set(name, { value, where: properties.get(name)?.where ?? file })
  }
  return changed.set('zookeeper.connect', { value: embeddedConnect, where: properties.get(key)!.where })
}

/** The keys that must change for ZooKeeper mode, with their new values; null for a key to remove. */
function changesFor(properties: Properties): Map<string, string | null> {
  const changes = new Map<string, string | null>(
    kraftKeys.filter(key => properties.has(key)).map(key => [key, null]),
  )
  // A controller listener usually has no authentication, so it must never be opened for clients.
  for (const key of listenerKeys) {
    const all = listIn(properties, key)
    const kept = all.filter(listener => !isControllerListener(properties, listener))
    if (kept.length < all.length) changes.set(key, kept.length > 0 ? kept.join(',') : null)
  }
  if (listIn(properties, 'authorizer.class.name')[0] === authorizers.kraft)
    changes.set('authorizer.class.name', authorizers.zookeeper)
  if (Number(nodeId(properties)) > maxBrokerId && !properties.has('reserved.broker.max.id'))
    changes.set('reserved.broker.max.id', nodeId(properties)!)
  return changes
}

/** Says why this node cannot run with an embedded server; null if it can. */
function singleNodeObstacle(properties: Properties): string | null {
  if (listIn(properties, 'zookeeper.connect').length > 0) return 'zookeeper.connect is set as well'
  const roles = listIn(properties, 'process.roles')
  if (!roles.includes('broker') || !roles.includes('controller'))
    return 'this node is not both broker and controller'
  const listeners = listenerKeys.flatMap(key => listIn(properties, key))
  if (listIn(properties, 'controller.listener.names').length === 0)
    return 'controller.listener.names is missing'
  if (
    listIn(properties, 'listeners').length > 0 &&
    listIn(properties, 'listeners').every(listener => isControllerListener(properties, listener))
  )
    return 'listeners has no listener for clients'

  const voters = listIn(properties, 'controller.quorum.voters')
  if (voters.length > 0)
    return voters.every(voter => voter.split('@')[0] === nodeId(properties))
      ? null
      : 'its quorum has other nodes'
  const hosts = new Set([
    'localhost',
    '127.0.0.1',
    '::1',
    hostname(),
    ...listeners.map(listener => parseAddress(listener)?.host),
  ])
  const ports = new Set(
    listeners
      .filter(listener => isControllerListener(properties, listener))
      .map(listener => parseAddress(listener)?.port),
  )
  const servers = listIn(properties, 'controller.quorum.bootstrap.servers').map(parseAddress)
  return servers.every(server => server !== null && hosts.has(server.host) && ports.has(server.port))
    ? null
    : 'its quorum has other nodes'
}

function refusal(
  file: string,
  properties: Properties,
  key: string,
  obstacle: string,
  changes: ReadonlyMap<string, string | null>,
): ConfigError {
  const lines = [...changes].map(
    ([name, value]) =>
      `${properties.get(name)?.where ?? file}: ${value === null ? `remove ${name}` : `set ${name}=${value}`}`,
  )
  if (listIn(properties, 'zookeeper.connect').length === 0)
    lines.push(`${file}: add zookeeper.connect=host1:2181,host2:2181,host3:2181`)
  const isController = listIn(properties, 'process.roles').join() === 'controller'
  return new ConfigError({
    key,
    ...properties.get(key)!,
    problem: `is a KRaft setting. Vivarium accepts those only for a single node, but ${obstacle}`,
    fix: isController
      ? 'run a ZooKeeper server instead of this controller'
      : `run a ZooKeeper ensemble instead of the controllers, and change these settings:${lines.map(line => `\n  ${line}`).join('')}`,
  })
}

function isControllerListener(properties: Properties, listener: string): boolean {
  const name = listener.split('://')[0]!.toUpperCase()
  return listIn(properties, 'controller.listener.names').some(candidate => candidate.toUpperCase() === name)
}

function nodeId(properties: Properties): string | undefined {
  return listIn(properties, 'node.id')[0] ?? listIn(properties, 'broker.id')[0]
}

function listIn(properties: Properties, key: string): string[] {
  return splitList(properties.get(key)?.value)
}
