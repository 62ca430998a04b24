import { isIP } from 'node:net'
import { hostname } from 'node:os'
import { isLoopback } from '../base/loopback.ts'

/** Further names by which clients may call an HTTP listener on loopback, and the setting that lists them. */
export interface AllowedHosts {
  readonly setting: string
  readonly names: readonly string[]
}

/**
 * Returns why a listener on loopback refuses a request with this Host header, or null if it accepts the request.
 *
 * A web site can make its own name resolve to 127.0.0.1, and a browser on this machine then lets that site read the
 * listener's pages (DNS rebinding). Such a request carries the site's name. So a request with an IP address, or
 * without the header, as health checks and proxies send them, is harmless. So is one with this machine's own name.
 */
export function hostRefusal(
  header: string | undefined,
  ownHost: string,
  allowed?: AllowedHosts,
): string | null {
  const name = withoutPort(header ?? '')
  if (name === '' || isLoopback(name) || isIP(name) !== 0) return null
  if ([ownHost, hostname(), ...(allowed?.names ?? [])].some(known => withoutPort(known) === name)) return null
  const fix = allowed === undefined ? '' : `, or add ${name} to ${allowed.setting}`
  return `this listener is for this machine only, so it refuses the host name ${name}. Fix: use localhost${fix}`
}

function withoutPort(host: string): string {
  return host
    .replace(/:\d+$/, '')
    .replace(/^\[|\]$/g, '')
    .toLowerCase()
}
