import { ConfigError, type Property } from '@vivarium/platform'
import { type ClientAccess, readAccess } from '@vivarium/zookeeper-client'
import { brokerKeys } from './keys.ts'

type Properties = ReadonlyMap<string, Property>

/**
 * Reads the settings for the connection to ZooKeeper from server.properties and from the flags in KAFKA_OPTS.
 * Rejects with a ConfigError if a file cannot be used. Also rejects if `zookeeper.set.acl` is true although
 * the broker does not authenticate to ZooKeeper.
 */
export async function readZooKeeperAccess(
  properties: Properties,
  flags: Properties,
  readFile: (path: string) => Promise<Buffer>,
): Promise<ClientAccess> {
  const declared = [...properties].filter(([key]) => Object.hasOwn(brokerKeys, key))
  const access = await readAccess(new Map([...flags, ...declared]), readFile)
  const setAcl = properties.get('zookeeper.set.acl')
  const isKnown =
    access.sasl !== null || access.kerberos !== undefined || typeof (await access.tls?.())?.key === 'string'
  if (setAcl?.value.trim().toLowerCase() !== 'true' || isKnown) return access
  throw new ConfigError({
    key: 'zookeeper.set.acl',
    value: 'true',
    where: setAcl.where,
    problem: 'restricts znodes to this broker’s identity, but the broker does not authenticate to ZooKeeper',
    fix: 'pass a JAAS file with a Client section in KAFKA_OPTS, or set zookeeper.ssl.client.enable=true and zookeeper.ssl.keystore.location',
  })
}
