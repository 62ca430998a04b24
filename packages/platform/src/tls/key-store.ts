import type { X509Certificate as Certificate } from 'node:crypto'
import { nodeCrypto } from '../node-crypto.ts'
import { decodeText } from '../text.ts'
import { readJks } from './jks.ts'
import { type KeyStore, pemOf, readPem } from './pem.ts'

export type KeyStoreType = 'PEM' | 'JKS' | 'PKCS12'

const jksMagic = 0xfeedfeed

/**
 * Reads a key store. Detects JKS or PKCS12 from the content, as Java does, because settings often name the
 * wrong format. Error messages have no subject, so that the caller can put the file's name in front.
 */
export async function readKeyStore(
  bytes: Buffer,
  type: KeyStoreType,
  passwords: { store: string | null; key: string | null },
): Promise<KeyStore> {
  if (type === 'PEM') return readPem(decodeText(bytes), passwords.key)
  if (bytes.length >= 4 && bytes.readUInt32BE(0) === jksMagic) return inPem(readJks(bytes, passwords))
  if (bytes[0] !== 0x30) throw new Error('is neither a JKS nor a PKCS12 key store')
  // PKCS12 is rarely used, and its parser is large.
  const { readPkcs12 } = await import('./pkcs12.ts')
  return inPem(readPkcs12(bytes, passwords))
}

function inPem(store: { key: string | null; certificates: Buffer[]; anchors: Buffer[] }): KeyStore {
  const pems = (list: readonly Buffer[]) => list.map(der => pemOf('CERTIFICATE', der))
  return { key: store.key, certificates: pems(store.certificates), anchors: pems(store.anchors) }
}

/**
 * Sorts the certificates into the order in which TLS sends them: first the certificate of the private key,
 * then its issuer, and so on up the chain. As with `readKeyStore`, error messages have no subject, so that
 * the caller can put the file's name in front.
 */
export function inOrder({ key, certificates }: KeyStore): KeyStore {
  if (key === null) return { key, certificates }
  const { createPrivateKey, X509Certificate } = nodeCrypto()
  const privateKey = createPrivateKey(key)
  const rest = certificates.map(pem => new X509Certificate(pem))
  const chain: Certificate[] = []
  let next = rest.findIndex(certificate => certificate.checkPrivateKey(privateKey))
  if (next === -1) throw new Error('has no certificate for its private key')
  while (next !== -1) {
    const [found] = rest.splice(next, 1)
    chain.push(found!)
    next = rest.findIndex(certificate => found!.checkIssued(certificate))
  }
  return { key, certificates: [...chain, ...rest].map(({ raw }) => pemOf('CERTIFICATE', raw)) }
}
