import type { X509Certificate } from 'node:crypto'
import { nodeCrypto } from '../node-crypto.ts'
import type { KeyStore } from './pem.ts'
import { subjectNameOf } from './subject-name.ts'

/**
 * Explains why a trust store may admit nobody. `setting` is the store's setting with its place, and `path` is its
 * file.
 */
export function trustWarnings(
  store: KeyStore,
  setting: string,
  path: string | null,
  nowMs: number,
): string[] {
  const parse = (pems: readonly string[]) => pems.map(pem => new (nodeCrypto().X509Certificate)(pem))
  const anchors = parse(store.anchors ?? store.certificates)
  const warnings: string[] = []
  if (anchors.length > 0 && anchors.every(({ validToDate }) => validToDate.getTime() < nowMs)) {
    const last = anchors.reduce((a, b) => (a.validToDate < b.validToDate ? b : a))
    warnings.push(
      `${setting} admits nobody, because all its certificates have expired. The last was ${nameOf(last)}, on ${last.validToDate.toISOString().slice(0, 10)}. Fix: add the current CA`,
    )
  }
  if (store.anchors === undefined) return warnings
  const signers = parse(store.certificates).filter(({ ca }) => ca)
  const isTrusted = (signer: X509Certificate) =>
    anchors.some(anchor => anchor.raw.equals(signer.raw) || signer.checkIssued(anchor))
  if (signers.length > 0 && !signers.some(isTrusted))
    warnings.push(
      `${setting} does not trust the CA ${nameOf(signers[0]!)}, because that is only in the chain of a private key. Java does not trust it either. To admit everybody whom it has signed: keytool -importcert -alias ca -file CA_FILE -keystore ${path}`,
    )
  return warnings
}

function nameOf({ raw }: X509Certificate): string {
  return subjectNameOf(raw)
}
