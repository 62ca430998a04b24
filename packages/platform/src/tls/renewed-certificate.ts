import type { X509Certificate } from 'node:crypto'
import { nodeCrypto } from '../node-crypto.ts'
import type { TlsIdentity } from './settings.ts'

/** Whether a certificate is presented by a server, by a client, or both. */
export type Purpose = 'serverAuth' | 'clientAuth'

const purposeIds: Readonly<Record<Purpose, string>> = {
  serverAuth: '1.3.6.1.5.5.7.3.1',
  clientAuth: '1.3.6.1.5.5.7.3.2',
}

/**
 * Explains why peers would reject a renewed certificate; null if they would not. A defect that the present
 * certificate has too is no reason to keep that one.
 */
export function renewalProblem(
  now: Pick<TlsIdentity, 'certificates'>,
  next: Pick<TlsIdentity, 'certificates'>,
  purposes: readonly Purpose[],
  nowMs: number,
): { problem: string; fix: string } | null {
  const [old, renewed] = [now, next].map(({ certificates: [pem] }) =>
    pem === undefined ? undefined : new (nodeCrypto().X509Certificate)(pem),
  )
  if (old === undefined || renewed === undefined) return null
  const lost = purposes.find(purpose => serves(old, purpose) && !serves(renewed, purpose))
  if (lost !== undefined)
    return {
      problem: `has a certificate without the purpose ${lost}, which its peers check`,
      fix: `have it issued with the extended key usage ${purposes.join(' and ')}, by a private CA if yours no longer offers that`,
    }
  if (isValid(renewed, nowMs) || !isValid(old, nowMs)) return null
  return {
    problem: `has a certificate that is valid only from ${renewed.validFromDate.toISOString()} to ${renewed.validToDate.toISOString()}`,
    fix: 'check the file and this machine’s clock. A certificate from the future is taken into use when it becomes valid',
  }
}

function serves({ keyUsage }: X509Certificate, purpose: Purpose): boolean {
  // Node's `keyUsage` is the extended key usage. It is undefined for a certificate that serves all purposes.
  return keyUsage?.includes(purposeIds[purpose]) ?? true
}

function isValid({ validFromDate, validToDate }: X509Certificate, nowMs: number): boolean {
  return validFromDate.getTime() <= nowMs && nowMs <= validToDate.getTime()
}
