import { type Address, formatAddress, type Listener } from '@vivarium/platform'

const isLocal = (host: string) => /^(localhost|127\.|::1$)/.test(host)

/**
 * Returns a warning if this server's host name resolves to a loopback address, and null otherwise. With such
 * a name, the other members cannot reach this server. A common cause is Debian's default /etc/hosts. `others`
 * are the addresses of the other members.
 */
export function misleadingName(
  key: string,
  listeners: readonly Pick<Listener, 'address' | 'ip'>[],
  others: readonly Address[],
): string | null {
  const own = new Set(listeners.map(({ address }) => address.host))
  const areElsewhere = others.some(({ host }) => !isLocal(host) && !own.has(host))
  const named = listeners.find(({ address }) => !isLocal(address.host))
  if (!areElsewhere || named === undefined || !listeners.every(({ ip }) => ip !== undefined && isLocal(ip)))
    return null
  return `${key}: ${named.address.host} resolves to ${named.ip} on this machine, so no other server can reach this one at ${formatAddress(named.address)}. Fix: set quorumListenOnAllIPs=true, or correct /etc/hosts`
}
