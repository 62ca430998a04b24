import { promisify } from 'node:util'
import {
  escapedName,
  hashed,
  hmac,
  isSameSecret,
  nodeCrypto,
  type ScramMechanism,
  scramHashes,
  xor,
} from './scram.ts'

/** The credentials of a client. */
export type Sasl =
  | {
      mechanism: 'PLAIN' | ScramMechanism
      username: string
      password: string
      /** The user name is the id of a delegation token, and the password its HMAC. */
      isToken?: boolean
    }
  | {
      mechanism: 'OAUTHBEARER'
      /** Returns a token that is valid now. */
      token: () => string | Promise<string>
      /** Sent with the token (KIP-342). Confluent Cloud needs `logicalCluster` and `identityPoolId`. */
      extensions?: Readonly<Record<string, string>>
    }

/** The broker violated the protocol, or failed to prove that it knows the password. */
export class SaslError extends Error {
  override name = 'SaslError'
}

/**
 * The accepted range of SCRAM iteration counts. Kafka's brokers use 4096 to 16384. A rogue broker could ask
 * for fewer iterations to make the password easier to crack, or for so many that the client hangs.
 */
const iterationLimits = { min: 4096, max: 1_000_000 } as const

/** Encodes an extension. RFC 7628 has no way to escape other characters. */
function extensionOf([name, value]: [string, string]): string {
  if (!/^[A-Za-z]+$/.test(name) || name === 'auth')
    throw new SaslError(
      `'${name}' is not a valid name for a SASL extension: use only letters, and not 'auth'`,
    )
  if (typeof value !== 'string' || !/^[\x20-\x7e\t\r\n]+$/.test(value))
    throw new SaslError(`the SASL extension ${name} takes a string of printable ASCII characters`)
  return `${name}=${value}`
}

/** Authenticates. `exchange` sends a message to the broker and returns its reply. */
export async function saslLogin(sasl: Sasl, exchange: (message: Buffer) => Promise<Buffer>): Promise<void> {
  if (sasl.mechanism === 'PLAIN') {
    await exchange(Buffer.from(`\0${sasl.username}\0${sasl.password}`))
    return
  }
  if (sasl.mechanism === 'OAUTHBEARER') {
    const pairs = [
      `auth=Bearer ${await sasl.token()}`,
      ...Object.entries(sasl.extensions ?? {}).map(extensionOf),
    ]
    const refusal = await exchange(Buffer.from(`n,,\x01${pairs.join('\x01')}\x01\x01`))
    if (refusal.length === 0) return
    // Brokers first say why they reject a token, and fail the authentication after this message (RFC 7628).
    await exchange(Buffer.of(1))
    throw new SaslError(`the broker rejected the token: ${refusal.toString().slice(0, 200)}`)
  }
  const { mechanism, username, password } = sasl
  const { name: hash, bytes } = scramHashes[mechanism]
  const nonce = nodeCrypto().randomBytes(24).toString('base64')
  const first = `n=${escapedName(username)},r=${nonce}${sasl.isToken === true ? ',tokenauth=true' : ''}`
  const challenge = (await exchange(Buffer.from(`n,,${first}`))).toString()
  const [, serverNonce, salt, iterations] = /^r=([^,]+),s=([^,]+),i=(\d+)/.exec(challenge) ?? []
  if (
    serverNonce === undefined ||
    !serverNonce.startsWith(nonce) ||
    serverNonce === nonce ||
    !(Number(iterations) >= 1)
  )
    throw new SaslError('the broker sent an invalid SCRAM challenge')
  const { min, max } = iterationLimits
  if (Number(iterations) < min || Number(iterations) > max)
    throw new SaslError(
      `the broker asks for ${iterations} SCRAM iterations; the allowed range is ${min} to ${max}`,
    )
  const salted = await promisify(nodeCrypto().pbkdf2)(
    password,
    Buffer.from(salt!, 'base64'),
    Number(iterations),
    bytes,
    hash,
  )
  const clientKey = hmac(mechanism, salted, 'Client Key')
  const last = `c=biws,r=${serverNonce}`
  const transcript = `${first},${challenge},${last}`
  const proof = xor(clientKey, hmac(mechanism, hashed(mechanism, clientKey), transcript))
  const verdict = (await exchange(Buffer.from(`${last},p=${proof.toString('base64')}`))).toString()
  const expected = hmac(mechanism, hmac(mechanism, salted, 'Server Key'), transcript)
  if (!isSameSecret(Buffer.from(/^v=([^,]+)/.exec(verdict)?.[1] ?? '', 'base64'), expected))
    throw new SaslError("the broker's SCRAM signature is invalid, so it does not know the password")
}
