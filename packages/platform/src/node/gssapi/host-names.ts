import { causes, KerberosError } from '../../kerberos/errors.ts'
import { parsePrincipal } from '../../kerberos/principals.ts'
import { ownName } from '../own-name.ts'
import { callGssapi } from './threads.ts'

const hostPlaceholder = '_HOST'

/** Replaces `_HOST` in a principal of this process. */
export async function withOwnHost(principal: string): Promise<string> {
  if (parsePrincipal(principal)?.instance !== hostPlaceholder) return principal
  // A machine whose name does not resolve keeps that name.
  const name = await ownName().catch(() => process.getBuiltinModule('node:os').hostname())
  return principal.replace(`/${hostPlaceholder}`, () => `/${name.toLowerCase()}`)
}

/**
 * Returns the Kerberos principal of the server at `host`. `service` is either the principal's first
 * component, or a whole principal that may contain `_HOST`. The GSSAPI library's own rules for host names are
 * bypassed, because existing keytabs were created for Java's rules.
 */
export async function servicePrincipal(
  service: string,
  host: string,
  canonicalize: boolean,
): Promise<string> {
  const attempt = `Cannot find the principal of ${host}`
  const parts = parsePrincipal(service)
  if (parts === null) throw new KerberosError(attempt, causes.unknownService, `${service} is not a principal`)
  const isOfHost = parts.instance === null || parts.instance === hostPlaceholder
  const instance = isOfHost ? await kerberosHostName(host, canonicalize) : parts.instance!
  const realm = parts.realm ?? (await callGssapi('initiate', attempt, 'realmOf', instance))
  return `${parts.primary}/${instance}${realm === null ? '' : `@${realm}`}`
}

/**
 * Returns the host name to use in a service principal. As in Java, that is the canonical DNS name of `host`
 * if `host` is an IP address or a short form of the canonical name. Any other host name is replaced by its
 * canonical name only if `canonicalize` is set.
 */
export async function kerberosHostName(host: string, canonicalize: boolean): Promise<string> {
  const name = host.toLowerCase().replace(/\.$/, '')
  const canonical = (await canonicalName(name))?.toLowerCase() ?? name
  const isAddress = process.getBuiltinModule('node:net').isIP(name) !== 0
  return canonicalize || isAddress || canonical.startsWith(`${name}.`) ? canonical : name
}

/** The reverse DNS name of the host's address, if it resolves to that address again. */
async function canonicalName(host: string): Promise<string | null> {
  const { lookup, lookupService } = process.getBuiltinModule('node:dns/promises')
  try {
    const { address } = await lookup(host, { order: 'ipv4first' })
    const { hostname } = await lookupService(address, 0)
    return (await lookup(hostname, { all: true })).some(resolved => resolved.address === address)
      ? hostname
      : null
  } catch {
    // The address has no name.
    return null
  }
}
