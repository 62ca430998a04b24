import {
  ConfigError,
  loginFileKey,
  type Property,
  readLoginFile,
  readZooKeeperIdentity,
  type TlsClient,
  zooKeeperTlsNames,
} from '@vivarium/platform'
import type { Credentials } from '@vivarium/zookeeper-protocol'

/** Credentials and TLS of a client, as options for `ZooKeeper`. */
export interface ClientAccess {
  /** User and password for SASL; null: without. */
  readonly sasl: Credentials | null
  /** Reads the key stores; null: without TLS. */
  readonly tls: (() => Promise<TlsClient>) | null
}

type Properties = ReadonlyMap<string, Property>
type ReadFile = (path: string) => Promise<Buffer>

const saslKeys = { isUsed: 'zookeeper.sasl.client', section: 'zookeeper.sasl.clientconfig' } as const
const tlsKey = 'zookeeper.client.secure'
const tlsPrefix = 'zookeeper.ssl.'

/** Properties without which Apache's clients would not use DIGEST-MD5 or TLS. Here they have no effect. */
const neededByApache = ['zookeeper.fips-mode', 'zookeeper.clientCnxnSocket']

/** Whether a JVM flag concerns the client's connection to its ensemble. */
export function isAccessFlag(key: string): boolean {
  const keys = [loginFileKey, ...Object.values(saslKeys), tlsKey, ...neededByApache]
  return keys.includes(key) || key.startsWith(tlsPrefix)
}

/**
 * Reads credentials and TLS from the properties of Apache's clients, which come from JVM flags or from a file. Kafka has other names
 * for some, such as `zookeeper.ssl.client.enable`, and these take precedence. Rejects with a ConfigError if a named file cannot
 * be used.
 */
export async function readAccess(properties: Properties, readFile: ReadFile): Promise<ClientAccess> {
  const usesTls = properties.get(`${tlsPrefix}client.enable`) ?? properties.get(tlsKey)
  const tls = isTrue(usesTls) ? () => readTls(properties, readFile) : null
  await tls?.()
  return { sasl: await readLogin(properties, readFile), tls }
}

async function readLogin(properties: Properties, readFile: ReadFile): Promise<Credentials | null> {
  if (!isTrue(properties.get(saslKeys.isUsed) ?? { value: 'true' })) return null
  const file = properties.get(loginFileKey)
  const section = properties.get(saslKeys.section)?.value ?? 'Client'
  const entries = (await readLoginFile(properties, readFile)).get(section)
  if (entries === undefined) return null
  // Apache's clients always authenticate with DIGEST-MD5, even if the user and password come from another module, such as Kafka's
  // PlainLoginModule.
  for (const { module, options } of entries) {
    const [username, password] = [options.get('username'), options.get('password')]
    if (module !== 'Krb5LoginModule' && username !== undefined && password !== undefined)
      return { username, password }
  }
  throw new ConfigError({
    key: `section ${section} of ${file?.value}`,
    problem: 'holds no login that can be used: Kerberos is not supported',
    fix: 'write org.apache.zookeeper.server.auth.DigestLoginModule required username="…" password="…";',
  })
}

async function readTls(properties: Properties, readFile: ReadFile): Promise<TlsClient> {
  const keyOf = (name: string) => {
    const [kafkas, own] = [tlsPrefix + name, tlsPrefix + (zooKeeperTlsNames[name] ?? name)]
    return properties.has(kafkas) ? kafkas : own
  }
  const get = (name: string) => properties.get(keyOf(name))?.value.trim() ?? null
  const explain = (name: string) => {
    const where = properties.get(keyOf(name))?.where
    return { key: keyOf(name), ...(where !== undefined && { where }) }
  }
  const identity = await readZooKeeperIdentity({ get, explain }, readFile)
  const checksHost =
    get('endpoint.identification.algorithm') !== '' && get('hostnameVerification') !== 'false'
  return { ...identity, checksHost }
}

function isTrue(property: Pick<Property, 'value'> | undefined): boolean {
  return property?.value.trim().toLowerCase() === 'true'
}
