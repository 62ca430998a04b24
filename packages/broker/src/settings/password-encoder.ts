import type { CipherGCMTypes } from 'node:crypto'
import type { Random } from '@vivarium/platform'
import { nodeCrypto } from '@vivarium/platform'

const hashes: Readonly<Record<string, string>> = {
  PBKDF2WithHmacSHA1: 'sha1',
  PBKDF2WithHmacSHA224: 'sha224',
  PBKDF2WithHmacSHA256: 'sha256',
  PBKDF2WithHmacSHA384: 'sha384',
  PBKDF2WithHmacSHA512: 'sha512',
}
export const keyFactories: readonly string[] = Object.keys(hashes)
export const passwordCiphers: readonly string[] = ['AES/CBC/PKCS5Padding', 'AES/GCM/NoPadding']
const saltBytes = 256
/** Length of GCM's authentication tag, at the end of the encrypted data. */
const tagBytes = 16

/** How passwords are encrypted. */
export interface PasswordEncryption {
  readonly secret: string
  /** One of `keyFactories`: derives the key from the secret. */
  readonly keyFactory: string
  /** One of `passwordCiphers`. */
  readonly cipher: string
  readonly keyBits: number
  readonly iterations: number
}

/** Encrypts a password as Apache's brokers do before they write it to ZooKeeper. */
export function encodePassword(password: string, encryption: PasswordEncryption, random: Random): string {
  const { keyFactory, cipher: cipherName, keyBits, iterations } = encryption
  const salt = random.bytes(saltBytes)
  const isGcm = cipherName.includes('GCM')
  const vector = random.bytes(isGcm ? 12 : 16)
  const cipher = nodeCrypto().createCipheriv(nameOf(encryption), keyOf(encryption, salt), vector)
  const parts = [cipher.update(password, 'utf8'), cipher.final()]
  if (isGcm) parts.push(cipher.getAuthTag())
  const fields = {
    initializationVector: vector.toString('base64'),
    keyLength: keyBits,
    salt: salt.toString('base64'),
    keyFactoryAlgorithm: keyFactory,
    cipherAlgorithm: cipherName,
    ...(isGcm ? { authenticationTagLength: tagBytes * 8 } : {}),
    iterations,
    passwordLength: password.length,
    encryptedPassword: Buffer.concat(parts).toString('base64'),
  }
  return Object.entries(fields)
    .map(([name, value]) => `${name}:${value}`)
    .join(',')
}

/** Throws an error that continues the sentence "The password …". */
export function decodePassword(text: string, secret: string): string {
  const fields = new Map(text.split(',').map(field => field.split(':', 2) as [string, string]))
  const field = (name: string): string => {
    const value = fields.get(name)
    if (value === undefined) throw new Error(`is not encrypted: it has no ${name}`)
    return value
  }
  const bytes = (name: string) => Buffer.from(field(name), 'base64')
  const encryption: PasswordEncryption = {
    secret,
    keyFactory: field('keyFactoryAlgorithm'),
    cipher: field('cipherAlgorithm'),
    keyBits: Number(field('keyLength')),
    iterations: Number(field('iterations')),
  }
  const decipher = nodeCrypto().createDecipheriv(
    nameOf(encryption),
    keyOf(encryption, bytes('salt')),
    bytes('initializationVector'),
  )
  let encrypted = bytes('encryptedPassword')
  if (encryption.cipher.includes('GCM')) {
    decipher.setAuthTag(encrypted.subarray(-tagBytes))
    encrypted = encrypted.subarray(0, -tagBytes)
  }
  let password: string | null = null
  try {
    password = Buffer.concat([decipher.update(encrypted), decipher.final()]).toString('utf8')
  } catch {}
  // About one wrong secret in 256 appears to decrypt successfully.
  if (password?.length !== Number(field('passwordLength')))
    throw new Error('was encrypted with another secret')
  return password
}

/** OpenSSL's name of the cipher. */
function nameOf({ cipher, keyBits }: PasswordEncryption): CipherGCMTypes {
  if (!passwordCiphers.includes(cipher))
    throw new Error(`is encrypted with ${cipher}, which is not supported`)
  if (![128, 192, 256].includes(keyBits))
    throw new Error(`needs a key of 128, 192 or 256 bits, not ${keyBits}`)
  return `aes-${keyBits}-${cipher.includes('GCM') ? 'gcm' : 'cbc'}` as CipherGCMTypes
}

function keyOf({ secret, iterations, keyBits, keyFactory }: PasswordEncryption, salt: Buffer): Buffer {
  const hash = hashes[keyFactory]
  if (hash === undefined) throw new Error(`has a key from ${keyFactory}, which is not supported`)
  return nodeCrypto().pbkdf2Sync(secret, salt, iterations, keyBits / 8, hash)
}
