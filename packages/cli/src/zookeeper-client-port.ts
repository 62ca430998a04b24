import { type Address, isWildcard, type Property, parseProperties } from '@vivarium/platform'

/** The address at which a client on a ZooKeeper server's own machine reaches that server. */
export interface ClientPort extends Address {
  isSecure: boolean
}

/**
 * Finds the client port in the places where `zkServer.sh status` looks, in this order: `clientPort`, the
 * server's own line in the static or dynamic configuration, and `secureClientPort`. Returns null if there is
 * no client port. The function `read` must return null for a missing file.
 */
export function clientPortOf(
  settings: ReadonlyMap<string, Property>,
  id: string | null,
  read: (path: string) => string | null,
): ClientPort | null {
  const setting = (key: string) => settings.get(key)?.value.trim()
  const dynamicFile = setting('dynamicConfigFile')
  const members = dynamicFile === undefined ? settings : parseProperties(read(dynamicFile) ?? '', dynamicFile)
  const lines = [...members.keys()].filter(key => /^server\.\d+$/.test(key))
  // A standalone server without another client port uses its only server line, even without a myid.
  const isOnlyChoice = lines.length === 1 && !settings.has('clientPort') && !settings.has('secureClientPort')
  const ownLine = members.get(isOnlyChoice ? lines[0]! : `server.${id}`)
  const [, ownHost, ownPort] = /;(?:(.*):)?(\d+)\s*$/.exec(ownLine?.value ?? '') ?? []
  const port = setting('clientPort') ?? ownPort
  if (port !== undefined)
    return { host: localHost(setting('clientPortAddress') ?? ownHost), port: Number(port), isSecure: false }
  const securePort = setting('secureClientPort')
  if (securePort === undefined) return null
  return { host: localHost(setting('secureClientPortAddress')), port: Number(securePort), isSecure: true }
}

function localHost(bound: string | undefined): string {
  const host = bound?.replace(/^\[(.*)\]$/, '$1')
  return host === undefined || isWildcard(host) ? 'localhost' : host
}

/** The first line of `zkServer.sh status`. */
export function clientPortLine({ host, port, isSecure }: ClientPort): string {
  return `Client port found: ${port}. Client address: ${host}. Client SSL: ${isSecure}.`
}
