import { X509Certificate } from 'node:crypto'
import type { TlsIdentity } from '@vivarium/platform'

/** Changes of its key store that the clients of a running listener accept. */
export interface AllowedChanges {
  readonly distinguishedName: boolean
  readonly alternativeNames: boolean
  /**
   * Whether the CA may change. It must not change if other brokers connect to the listener, because those
   * brokers still use the old key stores and trust stores.
   */
  readonly authority: boolean
}

/**
 * Explains why a listener's clients could reject the replacement key store, and suggests a fix. Returns null
 * if there is no problem.
 */
export function replacementProblem(
  now: TlsIdentity,
  next: TlsIdentity,
  allowed: AllowedChanges,
): { problem: string; fix: string } | null {
  const [old, other] = [now, next].map(({ certificates }) => new X509Certificate(certificates[0]!)) as [
    X509Certificate,
    X509Certificate,
  ]
  const [oldName, otherName] = [distinguishedName(old), distinguishedName(other)]
  if (!allowed.distinguishedName && oldName.toLowerCase() !== otherName.toLowerCase())
    return {
      problem: `has a certificate for ${otherName || 'nobody'} instead of ${oldName || 'nobody'}`,
      fix: 'keep the name, or set ssl.allow.dn.changes=true in server.properties and restart the broker',
    }
  const kept = alternativeNames(other)
  const lost = alternativeNames(old).filter(name => !kept.includes(name))
  if (!allowed.alternativeNames && lost.length > 0)
    return {
      problem: `has a certificate that lacks the subject alternative name ${lost.join(', ')}`,
      fix: 'keep the names, or set ssl.allow.san.changes=true in server.properties and restart the broker',
    }
  if (allowed.authority || (isTrusted(next, now.trusted) && isTrusted(now, next.trusted))) return null
  // The others can no longer trust an expired certificate or CA, so a store that is consistent in itself is better.
  if (hasExpired(now) && isTrusted(next, next.trusted)) return null
  return {
    problem:
      'would cut this broker off from the others: their certificates are not signed by a CA that both trust',
    fix: 'add the new CA to the trust stores of all brokers first, and remove the old one last',
  }
}

/** Whether the certificate, its chain, or all trusted CAs have expired. */
function hasExpired({ certificates, trusted }: TlsIdentity): boolean {
  const isExpired = (pem: string) => new X509Certificate(pem).validToDate.getTime() < Date.now()
  return certificates.some(isExpired) || trusted?.every(isExpired) === true
}

function distinguishedName({ subject }: { readonly subject?: string }): string {
  return subject?.replaceAll('\n', ', ') ?? ''
}

/** Such as `DNS:localhost`. */
function alternativeNames({ subjectAltName }: X509Certificate): string[] {
  return subjectAltName?.split(', ') ?? []
}

/**
 * Whether a trusted CA has signed the first certificate, directly or through the chain. Returns true if
 * `trusted` is null, because a system CA may have signed the certificate.
 */
function isTrusted({ certificates }: TlsIdentity, trusted: TlsIdentity['trusted']): boolean {
  if (trusted === null) return true
  const authorities = trusted.map(pem => new X509Certificate(pem))
  const chain = certificates.map(pem => new X509Certificate(pem))
  for (let last = chain.shift(); last !== undefined; ) {
    const current = last
    const isKnown = (certificate: X509Certificate) => certificate.fingerprint256 === current.fingerprint256
    if (authorities.some(authority => isKnown(authority) || hasSigned(authority, current))) return true
    const signer = chain.findIndex(certificate => hasSigned(certificate, current))
    last = signer < 0 ? undefined : chain.splice(signer, 1)[0]
  }
  return false
}

function hasSigned(authority: X509Certificate, certificate: X509Certificate): boolean {
  return certificate.checkIssued(authority) && certificate.verify(authority.publicKey)
}
