import { createHmac } from 'node:crypto'
import type { ScramCredential, ScramMechanism } from '@vivarium/kafka-protocol'
import { scramHashes } from '@vivarium/kafka-protocol'

/** Limits of Kafka's brokers. */
export const scramIterations = { min: 4096, max: 16_384 } as const

/** Kafka's codes for the mechanisms. */
export const scramMechanisms = [
  { id: 1, name: 'SCRAM-SHA-256' },
  { id: 2, name: 'SCRAM-SHA-512' },
] as const

/** Formats a credential for `/config/users/<user>`. */
export function writeScramCredential({ salt, storedKey, serverKey, iterations }: ScramCredential): string {
  const texts = [salt, storedKey, serverKey].map(bytes => bytes.toString('base64'))
  return `salt=${texts[0]},stored_key=${texts[1]},server_key=${texts[2]},iterations=${iterations}`
}

/** Returns null if the text is not a valid credential. */
export function readScramCredential(text: string): ScramCredential | null {
  const fields = new Map(
    text.split(',').map(field => {
      const equals = field.indexOf('=')
      return [field.slice(0, equals).trim(), field.slice(equals + 1).trim()] as const
    }),
  )
  const bytes = (name: string) => Buffer.from(fields.get(name) ?? '', 'base64')
  const iterations = Number(fields.get('iterations'))
  const credential = {
    salt: bytes('salt'),
    storedKey: bytes('stored_key'),
    serverKey: bytes('server_key'),
    iterations,
  }
  const isWhole = credential.storedKey.length > 0 && credential.serverKey.length > 0 && iterations >= 1
  return isWhole ? credential : null
}

/**
 * Returns a decoy credential for a user that does not exist. No password matches the decoy. Like a real
 * credential, the decoy is the same in every attempt, so that a client cannot find out which users exist.
 */
export function decoyCredential(mechanism: ScramMechanism, user: string, secret: Buffer): ScramCredential {
  const derive = (purpose: string) =>
    createHmac(scramHashes[mechanism].name, secret).update(`${purpose} ${user}`).digest()
  return {
    salt: derive('salt').subarray(0, 26),
    storedKey: derive('stored key'),
    serverKey: derive('server key'),
    iterations: scramIterations.min,
  }
}
