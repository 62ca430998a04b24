/** Loaded on first use, because loading it delays every start. */
export const nodeCrypto = (): typeof import('node:crypto') => process.getBuiltinModule('node:crypto')

/** Hash function of each SCRAM mechanism, and the length of its results. */
export const scramHashes = {
  'SCRAM-SHA-256': { name: 'sha256', bytes: 32 },
  'SCRAM-SHA-512': { name: 'sha512', bytes: 64 },
} as const

export type ScramMechanism = keyof typeof scramHashes

/**
 * The credential that a server stores instead of a password (RFC 5802). The credential is enough to verify a
 * client, but not to impersonate that client.
 */
export interface ScramCredential {
  readonly salt: Buffer
  readonly storedKey: Buffer
  readonly serverKey: Buffer
  readonly iterations: number
}

/** `saltedPassword` is PBKDF2 of password, salt and iterations. */
export function scramCredential(
  mechanism: ScramMechanism,
  saltedPassword: Buffer,
  salt: Buffer,
  iterations: number,
): ScramCredential {
  const storedKey = hashed(mechanism, hmac(mechanism, saltedPassword, 'Client Key'))
  return { salt, storedKey, serverKey: hmac(mechanism, saltedPassword, 'Server Key'), iterations }
}

export function hmac(mechanism: ScramMechanism, key: Buffer, text: string): Buffer {
  return nodeCrypto().createHmac(scramHashes[mechanism].name, key).update(text).digest()
}

export function hashed(mechanism: ScramMechanism, bytes: Buffer): Buffer {
  return nodeCrypto().createHash(scramHashes[mechanism].name).update(bytes).digest()
}

export function xor(a: Buffer, b: Buffer): Buffer {
  return Buffer.from(a.map((byte, at) => byte ^ b[at]!))
}

/** Compares secrets in constant time. */
export function isSameSecret(a: Buffer, b: Buffer): boolean {
  return a.length === b.length && nodeCrypto().timingSafeEqual(a, b)
}

/** Escapes `=` and `,` in a user name for SCRAM messages. */
export function escapedName(name: string): string {
  return name.replaceAll('=', '=3D').replaceAll(',', '=2C')
}

/** Returns null if the name is not correctly escaped. */
export function unescapedName(text: string): string | null {
  if (/=(?!3D|2C)/.test(text)) return null
  return text.replaceAll('=2C', ',').replaceAll('=3D', '=')
}
