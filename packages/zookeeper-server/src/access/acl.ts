import { BlockList, isIP } from 'node:net'
import { type Acl, type Id, openAcl, permission } from '@vivarium/zookeeper-protocol'

/** A client with this identity passes every check. */
export const superScheme = 'super'

export interface Identity extends Id {
  /** Called when this identity grants an access that the identities before it do not. */
  onGranted?(): void
}

/**
 * Whether one of the identities has one of the `permissions`. An empty ACL grants everything. An entry
 * `sasl:<anySaslUser>` applies to every SASL user.
 */
export function isAllowed(
  acl: readonly Acl[],
  permissions: number,
  identities: readonly Identity[],
  anySaslUser: string | null,
): boolean {
  if (acl.length === 0) return true
  for (const entry of acl) {
    if ((entry.perms & permissions) !== 0 && entry.id.scheme === 'world') return true
  }
  for (const identity of identities) {
    if (identity.scheme === superScheme) return true
    for (const { perms, id } of acl) {
      if (
        (perms & permissions) !== 0 &&
        id.scheme === identity.scheme &&
        matches(id, identity, anySaslUser)
      ) {
        identity.onGranted?.()
        return true
      }
    }
  }
  return false
}

function matches(entry: Id, identity: Id, anySaslUser: string | null): boolean {
  if (entry.scheme === 'ip') return isInRange(identity.id ?? '', entry.id ?? '')
  // Source: SASLAuthenticationProvider.
  return (
    entry.id === identity.id ||
    (entry.scheme === 'sasl' && (identity.id === 'super' || entry.id === anySaslUser))
  )
}

/** Whether an address lies in `address` or `address/bits`. */
function isInRange(address: string, range: string): boolean {
  const parsed = parseRange(range)
  if (parsed === null || isIP(address) !== parsed.family) return false
  const list = new BlockList()
  const type = parsed.family === 4 ? 'ipv4' : 'ipv6'
  list.addSubnet(parsed.network, parsed.bits, type)
  return list.check(address, type)
}

function parseRange(range: string): { network: string; bits: number; family: 4 | 6 } | null {
  const [address = '', bitsText, ...rest] = range.split('/')
  // Java reads `010` in an IPv4 address as 10.
  const network = /^[\d.]+$/.test(address) ? address.replace(/\b0+(?=\d)/g, '') : address
  const family = isIP(network)
  if (family === 0 || rest.length > 0) return null
  const max = family === 4 ? 32 : 128
  const bits = bitsText === undefined ? max : Number(bitsText)
  if (!/^\+?\d+$/.test(bitsText ?? '0') || bits > max) return null
  return { network, bits, family: family as 4 | 6 }
}

/** The schemes that a server offers beyond the built-in ones. */
interface Schemes {
  readonly hasSasl: boolean
  readonly hasCertificates?: boolean
}

/** Schemes whose identities are authenticated. In an ACL, `auth` stands for these. */
const authenticating = new Set(['digest', 'sasl', 'x509'])

/**
 * Converts the ACL that a client has sent to the ACL to store: removes duplicates, and replaces `auth`
 * entries with the client's own identities. Returns null if the ACL is invalid (INVALIDACL).
 */
export function storableAcl(
  given: readonly Acl[] | null,
  identities: readonly Id[],
  schemes: Schemes,
): Acl[] | null {
  if (given === null || given.length === 0) return null
  if (given.length === 1 && isOpen(given[0]!)) return openAcl as Acl[]
  const kept = new Map<string, Acl>()
  const keep = (entry: Acl) => kept.set(`${entry.perms}\0${entry.id.scheme}\0${entry.id.id}`, entry)
  for (const entry of given) {
    const { scheme, id } = entry.id
    // The id of `auth` is ignored. Some clients (kazoo) send none.
    if (scheme === 'auth') {
      const own = identities.filter(identity => authenticating.has(identity.scheme ?? ''))
      if (own.length === 0) return null
      for (const identity of own)
        keep({ perms: entry.perms, id: { scheme: identity.scheme, id: identity.id } })
    } else if (scheme !== null && id !== null && isValid(scheme, id, identities, schemes)) {
      keep(entry)
    } else {
      return null
    }
  }
  return [...kept.values()]
}

function isOpen({ perms, id }: Acl): boolean {
  return perms === 31 && id.scheme === 'world' && id.id === 'anyone'
}

function isValid(
  scheme: string,
  id: string,
  identities: readonly Id[],
  { hasSasl, hasCertificates }: Schemes,
): boolean {
  switch (scheme) {
    case 'world':
      return id === 'anyone'
    case 'digest':
      return id.split(':').length === 2
    case 'ip':
      return parseRange(id) !== null
    case 'x509':
      // If nobody uses certificates, such an entry would only lock clients out.
      if (identities.some(identity => identity.scheme === 'x509')) return id !== ''
      return hasCertificates === true && id.includes('=')
    case 'sasl':
      return hasSasl
    default:
      return false
  }
}

/** Returns an ACL as a reader without ADMIN sees it: without the password hashes of digest entries. */
export function maskedAcl(acl: readonly Acl[], identities: readonly Id[], anySaslUser: string | null): Acl[] {
  if (isAllowed(acl, permission.ADMIN, identities, anySaslUser)) return acl as Acl[]
  return acl.map(entry =>
    entry.id.scheme === 'digest'
      ? { perms: entry.perms, id: { scheme: 'digest', id: `${entry.id.id?.split(':', 1)[0]}:x` } }
      : entry,
  )
}
