import {
  ConfigError,
  type KerberosOptions,
  loginFileKey,
  type Property,
  readLoginFile,
  readZooKeeperIdentity,
  type TlsClient,
  zooKeeperTlsNames,
} from '@vivarium/platform'
import {
  isKerberosFlag,
  kerberosModule,
  ownStoreName,
  readKerberosOptions,
  trustFlags,
} from '@vivarium/platform/internal'
import { type Acl, type Credentials, openAcl } from '@vivarium/zookeeper-protocol'

/** Credentials and TLS of a client, as options for `ZooKeeper`. */
export interface ClientAccess {
  /** User name and password for SASL; null: no SASL. */
  readonly sasl: Credentials | null
  /** Credentials for SASL/GSSAPI, if the JAAS file asks for Kerberos. */
  readonly kerberos?: KerberosOptions
  /** Reads the key stores; null: no TLS. */
  readonly tls: (() => Promise<TlsClient>) | null
  /** As in Apache's brokers and tools, a znode is open unless its creator names an ACL. */
  readonly acl?: readonly Acl[]
}

type Properties = ReadonlyMap<string, Property>
type ReadFile = (path: string) => Promise<Buffer>

const saslKeys = { isUsed: 'zookeeper.sasl.client', section: 'zookeeper.sasl.clientconfig' } as const
const kerberosKeys = {
  serviceName: 'zookeeper.sasl.client.username',
  principal: 'zookeeper.server.principal',
  canonicalize: 'zookeeper.sasl.client.canonicalize.hostname',
  kinit: 'zookeeper.kinit',
} as const
const tlsKey = 'zookeeper.client.secure'
const tlsPrefix = 'zookeeper.ssl.'

/** Properties without which Apache's clients would not use DIGEST-MD5 or TLS. Here they have no effect. */
const neededByApache = ['zookeeper.fips-mode', 'zookeeper.clientCnxnSocket']

/** Whether a JVM flag concerns the client's connection to its ensemble. */
export function isAccessFlag(key: string): boolean {
  const keys = [loginFileKey, ...Object.values({ ...saslKeys, ...kerberosKeys }), tlsKey, ...neededByApache]
  return keys.includes(key) || key.startsWith(tlsPrefix) || isKerberosFlag(key) || trustFlags.includes(key)
}

/**
 * Reads credentials and TLS from the properties of Apache's clients, which come from JVM flags or from a
 * file. Kafka has its own names for some properties, such as `zookeeper.ssl.client.enable`, and Kafka's names
 * take precedence. Rejects with a ConfigError if a named file cannot be used.
 */
export async function readAccess(properties: Properties, readFile: ReadFile): Promise<ClientAccess> {
  const usesTls = properties.get(`${tlsPrefix}client.enable`) ?? properties.get(tlsKey)
  const tls = isTrue(usesTls) ? () => readTls(properties, readFile) : null
  await tls?.()
  return { ...(await readCredentials(properties, readFile)), tls, acl: openAcl }
}

async function readCredentials(
  properties: Properties,
  readFile: ReadFile,
): Promise<Omit<ClientAccess, 'tls'>> {
  if (!isTrue(properties.get(saslKeys.isUsed) ?? { value: 'true' })) return { sasl: null }
  const section = properties.get(saslKeys.section)?.value ?? 'Client'
  const entries = (await readLoginFile(properties, readFile)).get(section)
  if (entries === undefined) return { sasl: null }
  const key = `section ${section} of ${properties.get(loginFileKey)?.value}`
  const kerberos = entries.find(({ module }) => module === kerberosModule)
  if (kerberos !== undefined)
    return {
      sasl: null,
      kerberos: withServer(readKerberosOptions(kerberos, properties, { key }), properties),
    }
  // Without Kerberos, Apache's clients authenticate with DIGEST-MD5. They do so even if the user and password
  // belong to another login module, such as Kafka's PlainLoginModule.
  for (const { options } of entries) {
    const [username, password] = [options.get('username'), options.get('password')]
    if (username !== undefined && password !== undefined) return { sasl: { username, password } }
  }
  throw new ConfigError({
    key,
    problem: 'has neither a user and password nor Kerberos credentials',
    fix: `write org.apache.zookeeper.server.auth.DigestLoginModule required username="…" password="…"; or use ${kerberosModule}`,
  })
}

/**
 * Adds the server's principal to the Kerberos options. ZooKeeper's clients take that principal from JVM
 * flags, and ignore the option `serviceName` in the JAAS file.
 */
function withServer(options: KerberosOptions, properties: Properties): KerberosOptions {
  const textOf = (key: string) => properties.get(key)?.value.trim()
  return {
    ...options,
    serviceName: textOf(kerberosKeys.principal) ?? textOf(kerberosKeys.serviceName),
    canonicalizeHostName: isTrue(properties.get(kerberosKeys.canonicalize) ?? { value: 'true' }),
    kinitCommand: textOf(kerberosKeys.kinit),
  }
}

async function readTls(properties: Properties, readFile: ReadFile): Promise<TlsClient> {
  const keyOf = (name: string) => {
    const ofClient = ownStoreName('client', name, key => properties.get(tlsPrefix + key)?.value)
    if (ofClient !== null) return tlsPrefix + ofClient
    const [kafkas, own] = [tlsPrefix + name, tlsPrefix + (zooKeeperTlsNames[name] ?? name)]
    return properties.has(kafkas) ? kafkas : own
  }
  const get = (name: string) => properties.get(keyOf(name))?.value.trim() ?? null
  const explain = (name: string) => {
    const where = properties.get(keyOf(name))?.where
    return { key: keyOf(name), ...(where !== undefined && { where }) }
  }
  const identity = await readZooKeeperIdentity({ get, explain, jvmFlags: properties }, readFile)
  const checksHost =
    get('endpoint.identification.algorithm') !== '' && get('hostnameVerification')?.toLowerCase() !== 'false'
  return { ...identity, checksHost }
}

function isTrue(property: Pick<Property, 'value'> | undefined): boolean {
  return property?.value.trim().toLowerCase() === 'true'
}
