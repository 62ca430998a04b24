/** Kerberos authentication has failed. The message names what was attempted, the cause and the fix. */
export class KerberosError extends Error {
  override name = 'KerberosError'
  /** The cause alone. It names no file and no principal, so an unauthenticated peer may learn it. */
  readonly reason: string
  /** The message without the fix. */
  readonly problem: string
  readonly fix: string
  /** Whether the same attempt may succeed later, although nobody changes anything on this machine. */
  readonly isRetriable: boolean

  constructor(attempt: string, { reason, fix, isRetriable = false }: Cause, detail?: string) {
    const problem = `${attempt}: ${reason}${detail ? ` (${detail})` : ''}`
    super(`${problem}. Fix: ${fix}`)
    this.reason = reason
    this.problem = problem
    this.fix = fix
    this.isRetriable = isRetriable
  }
}

interface Cause {
  readonly reason: string
  readonly fix: string
  readonly isRetriable?: boolean
}

export const causes = {
  missingLibrary: {
    reason: 'no GSSAPI library can be loaded',
    fix: 'install libgssapi-krb5-2 (Debian, Ubuntu), krb5-libs (RHEL, Alpine) or krb5 (Homebrew), and the optional npm package koffi',
  },
  unreachableKdc: {
    reason: 'the KDC is unreachable',
    fix: 'check that the KDC is running, and the kdc lines of its realm in krb5.conf',
    isRetriable: true,
  },
  unknownRealm: {
    reason: 'the realm is unknown',
    fix: 'check the realm of the principal, which is case-sensitive, and default_realm and [realms] in krb5.conf',
  },
  clockSkew: {
    reason: 'the clock skew is too great',
    fix: 'synchronize the clocks of the client, the server and the KDC, for example with NTP',
  },
  unknownClient: {
    reason: 'the KDC does not know this principal',
    fix: 'check its spelling and its realm, or create it',
  },
  lockedClient: {
    reason: 'the principal is locked or has expired',
    fix: 'ask the administrator of the KDC to unlock it',
  },
  unknownService: {
    reason: 'the KDC does not know this service principal',
    fix: 'connect to the host name in the server’s principal, and check the service name and [domain_realm] in krb5.conf',
  },
  wrongService: {
    reason: 'the ticket is for another service principal',
    fix: 'make the client’s service name, and the host name it connects to, match the server’s principal and realm',
  },
  staleKey: {
    reason: 'the key version in the keytab differs from that of the KDC or the ticket',
    fix: 'compare `klist -k` with `kvno`; export the current key to the keytab, and keep the old one until its tickets have expired',
  },
  wrongKey: {
    reason: 'the key in the keytab does not fit: it is stale, or the ticket is for another service principal',
    fix: 'export the current key to the keytab, and make the client ask for the server’s principal',
  },
  missingKey: {
    reason: 'the keytab has no key for this principal',
    fix: 'check the path and permissions of the keytab, and use a principal that `klist -k` lists',
  },
  encryptionType: {
    reason: 'the two sides have no encryption type in common',
    fix: 'give the principal AES keys, and check permitted_enctypes in krb5.conf',
  },
  missingTicket: { reason: 'the ticket cache has no ticket', fix: 'run kinit, or use a keytab' },
  expiredTicket: {
    reason: 'the ticket has expired',
    fix: 'run kinit on the client, or give it a keytab',
    isRetriable: true,
  },
  replay: {
    reason: 'the token is a replay of an earlier one',
    fix: 'if no client or proxy resends tokens, find out who has recorded this one',
  },
  protocol: {
    reason: 'the other side does not follow SASL/GSSAPI',
    fix: 'configure Kerberos on both the client and the server',
  },
  otherUser: {
    reason: 'the authorization id is that of another user',
    fix: 'leave the authorization id empty',
  },
  overload: {
    reason: 'too many Kerberos calls are waiting',
    fix: 'check that the KDC answers',
    isRetriable: true,
  },
  other: {
    reason: 'the Kerberos library reports an error',
    fix: 'set the environment variable KRB5_TRACE=/dev/stderr for details',
  },
} satisfies Record<string, Cause>

/**
 * The Kerberos library's first error code. The codes at offsets 0 to 127 from it are the error codes of RFC
 * 4120, section 7.5.9. MIT Kerberos and Heimdal use the same values.
 */
const firstCode = -1765328384

const codes: readonly (readonly [Cause, ...number[]])[] = [
  [causes.unknownClient, 6],
  [causes.unknownService, 7],
  [causes.encryptionType, 14, 150],
  [causes.lockedClient, 1, 18, 23],
  [causes.staleKey, 24, 44, 230],
  [causes.wrongKey, 31],
  [causes.expiredTicket, 32],
  [causes.clockSkew, 33, 37, 148],
  [causes.replay, 34],
  [causes.wrongService, 35, 144],
  [causes.missingKey, 45, 181, 182, 210],
  [causes.unknownRealm, 68, 154, 220, 224],
  [causes.missingTicket, 141, 195],
  [causes.unreachableKdc, 29, 156],
]

/** Routine errors of GSSAPI (RFC 2744, section 3.9.1), for failures without a Kerberos error code. */
const routineErrors: ReadonlyMap<number, Cause> = new Map<number, Cause>([
  [1, causes.protocol],
  [6, causes.protocol],
  [9, causes.protocol],
  [11, causes.expiredTicket],
])

/** Finds the cause behind a Kerberos error `code` and a GSSAPI `major` status. */
export function causeOf(
  { code, major, message }: { code: number; major: number; message: string },
  otherwise: Cause = causes.other,
): Cause {
  // Heimdal has one code for a missing principal and a missing key version.
  if (/^Failed to find .*\(kvno [1-9]/.test(message)) return causes.staleKey
  const known = codes.find(([, ...numbers]) => numbers.includes(code - firstCode))
  return known?.[0] ?? routineErrors.get((major >>> 16) & 0xff) ?? otherwise
}
