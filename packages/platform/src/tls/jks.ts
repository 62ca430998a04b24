import { nodeCrypto } from '../node-crypto.ts'

// Java's old key store format. Numbers are big-endian, text is preceded by its length in 2 bytes:
//
//   magic, version, number of entries
//   entry: 1, alias, date, encrypted key, number of certificates, certificates    or    2, alias, date, certificate
//   SHA-1 over the password, a fixed text and everything above

const digestBytes = 20
/** Comes between password and content in the digest. */
const digestText = 'Mighty Aphrodite'
const keyEntry = 1
const certificateEntry = 2

/**
 * Reads all certificates and the first private key. As in Java, the store's integrity digest is checked only
 * if a store password is given.
 */
export function readJks(
  bytes: Buffer,
  passwords: { store: string | null; key: string | null },
): { key: string | null; certificates: Buffer[]; anchors: Buffer[] } {
  const end = bytes.length - digestBytes
  if (passwords.store !== null) checkDigest(bytes, end, passwords.store)
  let at = 4
  const take = (length: number): Buffer => {
    if (length < 0 || length > end - at) throw new Error('is corrupt: it is truncated')
    at += length
    return bytes.subarray(at - length, at)
  }
  const number = () => take(4).readUInt32BE(0)
  const text = () => take(take(2).readUInt16BE(0)).toString('utf8')
  const version = number()
  const certificates: Buffer[] = []
  const anchors: Buffer[] = []
  const certificate = () => {
    if (version === 2) text()
    certificates.push(take(number()))
  }
  let key: string | null = null
  for (let entries = number(); entries > 0; entries--) {
    const kind = number()
    text()
    take(8)
    if (kind === certificateEntry) {
      certificate()
      anchors.push(certificates.at(-1)!)
    } else if (kind === keyEntry) {
      const encrypted = take(number())
      const isFirst = key === null
      key ??= decryptKey(encrypted, passwords.key ?? passwords.store ?? '')
      const before = certificates.length
      for (let count = number(); count > 0; count--) certificate()
      anchors.push(...certificates.slice(before, before + 1))
      // Otherwise clients would also get the certificates of another key.
      if (!isFirst) certificates.length = before
    } else throw new Error(`has an entry of the unknown kind ${kind}`)
  }
  return { key, certificates, anchors }
}

function checkDigest(bytes: Buffer, end: number, password: string): void {
  const digest = nodeCrypto()
    .createHash('sha1')
    .update(utf16(password))
    .update(digestText)
    .update(bytes.subarray(0, end))
  if (end < 0 || !nodeCrypto().timingSafeEqual(digest.digest(), bytes.subarray(end)))
    throw new Error('cannot be read: wrong password, or corrupt')
}

/**
 * Decrypts a private key of a JKS store. The encrypted data is the last element of an ASN.1 structure (see
 * `lastElement`), and has three parts: a random 20-byte salt, the key XORed with a chain of SHA-1 digests
 * that starts from the salt, and a digest with which the decrypted key is verified.
 */
function decryptKey(encrypted: Buffer, password: string): string {
  const protectedKey = lastElement(encrypted)
  const secret = utf16(password)
  const length = protectedKey.length - 2 * digestBytes
  if (length <= 0) throw new Error('has a corrupt private key')
  const key = Buffer.from(protectedKey.subarray(digestBytes, digestBytes + length))
  let pad = protectedKey.subarray(0, digestBytes)
  for (let at = 0; at < length; at++) {
    if (at % digestBytes === 0) pad = nodeCrypto().createHash('sha1').update(secret).update(pad).digest()
    key[at]! ^= pad[at % digestBytes]!
  }
  const digest = nodeCrypto().createHash('sha1').update(secret).update(key).digest()
  if (!nodeCrypto().timingSafeEqual(digest, protectedKey.subarray(digestBytes + length)))
    throw new Error('has a private key with a different password: set the key password')
  return nodeCrypto()
    .createPrivateKey({ key, format: 'der', type: 'pkcs8' })
    .export({ type: 'pkcs8', format: 'pem' })
    .toString()
}

/** The contents of the last element of an ASN.1 sequence. */
function lastElement(der: Buffer): Buffer {
  const sequence = elementAt(der, 0)
  let last = elementAt(der, sequence.start)
  while (last.end < sequence.end) last = elementAt(der, last.end)
  return der.subarray(last.start, last.end)
}

function elementAt(der: Buffer, at: number): { start: number; end: number } {
  const first = der[at + 1] ?? 0
  const lengthBytes = first < 0x80 ? 0 : first & 0x7f
  const start = at + 2 + lengthBytes
  if (lengthBytes > 4 || start > der.length) throw new Error('has a corrupt private key')
  const end = start + (lengthBytes === 0 ? first : der.readUIntBE(at + 2, lengthBytes))
  if (end > der.length) throw new Error('has a corrupt private key')
  return { start, end }
}

function utf16(text: string): Buffer {
  return Buffer.from(text, 'utf16le').swap16()
}
