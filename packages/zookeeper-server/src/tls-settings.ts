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
  /** Reloads the key stores. */
  readonly reload?: () => Promise<TlsIdentity>
}

const others = ['hostnameVerification', 'clientAuth', 'protocol']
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
  return { identity, clientAuth, checksHost: get('hostnameVerification')?.toLowerCase() !== 'false', reload }
}
