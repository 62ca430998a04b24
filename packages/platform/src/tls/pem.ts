import { nodeCrypto } from '../node-crypto.ts'
/** The contents of a key store or trust store, as PEM text. */
export interface KeyStore {
  /** The private key; null in a trust store. */
  readonly key: string | null
  /** The key's own certificate first, then those that signed it. */
  readonly certificates: readonly string[]
  /**
   * The certificates that are trusted if this is a trust store; undefined if all are. As in Java, a private key
   * contributes only its own certificate, and not those that signed it.
   */
  readonly anchors?: readonly string[]
}

const block = /-{5}BEGIN ([A-Z0-9 ]{1,40})-{5}([^-]*)-{5}END \1-{5}/g

/**
 * Reads the private key and the certificates from PEM text. The text may lack line breaks, as it does in a
 * setting that is written on one line.
 */
export function readPem(text: string, password: string | null): KeyStore {
  let key: string | null = null
  const certificates: string[] = []
  for (const [, label, body] of text.matchAll(block)) {
    const der = Buffer.from(body!, 'base64')
    if (label === 'TRUSTED CERTIFICATE') certificates.push(pemOf('CERTIFICATE', firstElement(der)))
    else if (label!.endsWith('CERTIFICATE')) certificates.push(pemOf('CERTIFICATE', der))
    else if (label!.endsWith('PRIVATE KEY')) key ??= plainKey(pemOf(label!, der), password)
  }
  if (key === null && certificates.length === 0)
    throw new Error('contains neither a private key nor a certificate in PEM format')
  return { key, certificates }
}

function plainKey(pem: string, password: string | null): string {
  if (pem.includes('BEGIN ENCRYPTED') && password === null)
    throw new Error('has an encrypted private key, but no key password is given')
  try {
    return nodeCrypto()
      .createPrivateKey({ key: pem, ...(password === null ? {} : { passphrase: password }) })
      .export({ type: 'pkcs8', format: 'pem' })
      .toString()
  } catch (cause) {
    throw new Error('has a private key that cannot be read: wrong key password, or corrupt', { cause })
  }
}

/** Returns the certificate without the permitted uses that OpenSSL appends to trusted ones. */
function firstElement(der: Buffer): Buffer {
  const first = der[1] ?? 0
  const lengthBytes = first < 0x80 ? 0 : Math.min(first & 0x7f, 4)
  if (der.length < 2 + lengthBytes) throw new Error('has a corrupt certificate')
  return der.subarray(0, 2 + lengthBytes + (lengthBytes === 0 ? first : der.readUIntBE(2, lengthBytes)))
}

export function pemOf(label: string, der: Buffer): string {
  const lines = der.toString('base64').match(/.{1,64}/g) ?? []
  return `-----BEGIN ${label}-----\n${lines.join('\n')}\n-----END ${label}-----\n`
}
