import {
  ConfigError,
  type Disk,
  type Property,
  readZooKeeperIdentity,
  type TlsIdentity,
  zooKeeperTlsNames,
} from '@vivarium/platform'
import { trustFlags } from '@vivarium/platform/internal'

/** TLS for clients (`ssl.…`), and between the members of an ensemble (`ssl.quorum.…`). */
export interface TlsSettings {
  readonly identity: TlsIdentity
  readonly clientAuth: 'none' | 'requested' | 'required'
  /** Whether to verify that a peer's certificate matches its host name. */
  readonly checksHost: boolean
  /**
   * The treatment of an incoming connection whose certificate does not belong to its host.
   * @internal
   */
  readonly incomingHosts: 'refuse' | 'warn' | 'ignore'
  /** Reloads the key stores. */
  readonly reload?: () => Promise<TlsIdentity>
}

const others = ['hostnameVerification', 'clientHostnameVerification', 'clientAuth', 'protocol']
const prefixes = ['ssl.quorum.', 'ssl.']

export const tlsKeys: readonly string[] = prefixes.flatMap(prefix =>
  [...Object.values(zooKeeperTlsNames), ...others].map(name => prefix + name),
)

export function isTlsKey(key: string): boolean {
  return tlsKeys.includes(key) || trustFlags.includes(key)
}

const clientAuths: Readonly<Record<string, TlsSettings['clientAuth']>> = {
  none: 'none',
  want: 'requested',
  need: 'required',
}

/**
 * Reads the key stores that the settings name. Rejects with a ConfigError if one is missing or cannot be
 * used.
 */
export async function readTls(
  disk: Disk,
  file: string,
  properties: ReadonlyMap<string, Property>,
  prefix: 'ssl.' | 'ssl.quorum.',
): Promise<TlsSettings> {
  const keyOf = (name: string) => prefix + (zooKeeperTlsNames[name] ?? name)
  const get = (name: string) => properties.get(keyOf(name))?.value.trim() ?? null
  const explain = (name: string) => ({
    key: keyOf(name),
    where: properties.get(keyOf(name))?.where ?? file,
  })
  const wanted = get('clientAuth')?.toLowerCase() ?? 'need'
  const clientAuth = Object.hasOwn(clientAuths, wanted) ? clientAuths[wanted]! : 'required'
  const checksPeers = clientAuth !== 'none' || prefix === 'ssl.quorum.'
  const jvmFlags = checksPeers ? properties : undefined
  const identity = await readZooKeeperIdentity({ get, explain, jvmFlags }, path => disk.readFile(path))
  if (identity.key === null)
    throw new ConfigError({
      key: `${prefix}keyStore.location`,
      where: file,
      problem: 'is missing or holds no private key, but TLS is enabled',
      fix: 'set it to a key store with this server’s key and certificate',
    })
  const reload = async () => (await readTls(disk, file, properties, prefix)).identity
  const checksHost = flagOf(properties, `${prefix}hostnameVerification`) !== false
  const incomingHosts = checksHost ? incomingHostsOf(properties, prefix) : 'ignore'
  return { identity, clientAuth, checksHost, incomingHosts, reload }
}

/**
 * Apache ZooKeeper checks the hosts of incoming quorum peers unless it is in FIPS mode, which is the default from
 * 3.9 on, but not in 3.8. So a configuration that says nothing may come from either, and only gets a warning.
 */
function incomingHostsOf(
  properties: ReadonlyMap<string, Property>,
  prefix: string,
): TlsSettings['incomingHosts'] {
  const asked = flagOf(properties, `${prefix}clientHostnameVerification`)
  if (asked !== null) return asked ? 'refuse' : 'ignore'
  if (prefix === 'ssl.') return 'ignore'
  return flagOf(properties, 'fips-mode') === false ? 'refuse' : 'warn'
}

/** Returns null unless the key is set to true or false. */
function flagOf(properties: ReadonlyMap<string, Property>, key: string): boolean | null {
  const text = properties.get(key)?.value.trim().toLowerCase()
  return text === 'true' || text === 'false' ? text === 'true' : null
}

/** Returns a warning for each `clientHostnameVerification` that does not have the intended effect. */
export function hostCheckWarnings(properties: ReadonlyMap<string, Property>): string[] {
  return prefixes.flatMap(prefix => {
    const [key, general] = [`${prefix}clientHostnameVerification`, `${prefix}hostnameVerification`]
    const property = properties.get(key)
    if (property === undefined) return []
    const asked = flagOf(properties, key)
    const ignored = `${property.where}: ${key}=${property.value} has no effect`
    if (asked === null) return [`${ignored}: it must be true or false`]
    return asked && flagOf(properties, general) === false ? [`${ignored}, because ${general} is false`] : []
  })
}
