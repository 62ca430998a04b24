import {
  hashed,
  hmac,
  isSameSecret,
  type ScramCredential,
  type ScramMechanism,
  unescapedName,
  xor,
} from './scram.ts'

/**
 * The result of one step of a SASL exchange on the server. A successful step has the reply to send, and also
 * the user once the client is authenticated. A failed step has the reason for the failure. `lifetimeMs` is
 * how long the authentication stays valid, if the mechanism limits that.
 */
export type SaslStep =
  | {
      readonly reply: Buffer
      readonly user: string | null
      readonly lifetimeMs?: number | undefined
      /** The client has authenticated with a delegation token. */
      readonly isToken?: boolean
    }
  | { readonly refused: string; readonly reply?: Buffer }

/** The server's side of one SASL exchange. */
export interface SaslServerExchange {
  take(message: Buffer): SaslStep | Promise<SaslStep>
}

const invalidCredentials = 'Authentication failed: Invalid username or password'

/** PLAIN (RFC 4616): the client sends `authorization id NUL user NUL password`. */
export function plainServer(passwordOf: (user: string) => string | null): SaslServerExchange {
  return {
    take(message) {
      const parts = message.toString('utf8').split('\0')
      const [asUser, user, password] = parts
      if (parts.length !== 3 || !user || !password)
        return {
          refused: 'Authentication failed: the credentials must consist of a user name and a password',
        }
      // Otherwise a user could impersonate another (CVE-2017-12610).
      if (asUser !== '' && asUser !== user)
        return {
          refused:
            'Authentication failed: Client requested an authorization id that is different from username',
        }
      const expected = passwordOf(user)
      const accepted = [expected ?? '', asJavaReads(expected ?? '')].map(text => isSameText(password, text))
      return expected !== null && accepted.includes(true)
        ? { reply: Buffer.alloc(0), user }
        : { refused: invalidCredentials }
    },
  }
}

/**
 * Returns a text as Java's clients read it from a UTF-8 properties file. They decode the file as Latin-1, so
 * they send `schÃ¶n` instead of `schön`.
 */
function asJavaReads(text: string): string {
  return Buffer.from(text).toString('latin1')
}

/** Compares digests, because the time to compare the texts themselves would leak their length. */
function isSameText(a: string, b: string): boolean {
  return isSameSecret(hashed('SCRAM-SHA-256', Buffer.from(a)), hashed('SCRAM-SHA-256', Buffer.from(b)))
}

export interface ScramIdentity {
  readonly credential: ScramCredential
  readonly user: string | null
  readonly lifetimeMs?: number
}

export interface ScramServerOptions {
  readonly mechanism: ScramMechanism
  /** Random text without commas. */
  readonly nonce: string
  /**
   * Looks up a user's credential. For an unknown user, the result must have `user: null` and a fake but
   * stable credential, to prevent user enumeration. `isToken` is true if the client authenticates with a
   * delegation token.
   */
  credentialOf(name: string, isToken: boolean): ScramIdentity
}

/** The first messages of both sides, which their signatures cover. */
interface First {
  readonly header: string
  readonly bare: string
  readonly reply: string
  readonly nonce: string
}

const maxClientNonce = 1024

/**
 * SCRAM (RFC 5802). The password never leaves the client, and the server proves that it knows the credential,
 * too.
 */
export class ScramServer implements SaslServerExchange {
  readonly #options: ScramServerOptions
  #first: First | null = null
  #identity: ScramIdentity | null = null
  #isToken = false

  constructor(options: ScramServerOptions) {
    this.#options = options
  }

  take(message: Buffer): SaslStep {
    const text = message.toString('utf8')
    return this.#first === null ? this.#begin(text) : this.#finish(text, this.#first)
  }

  #begin(text: string): SaslStep {
    const match =
      /^([ny],(?:a=([^,]*))?,)((?:m=[^,]*,)?n=([^,]+),r=([\x21-\x2b\x2d-\x7e]+)((?:,[a-zA-Z]+=[^,]*)*))$/.exec(
        text,
      )
    const name = match === null ? null : unescapedName(match[4]!)
    if (match === null || name === null || match[3]!.startsWith('m=') || match[5]!.length > maxClientNonce)
      return { refused: 'Authentication failed: the first SCRAM message is invalid' }
    const asUser = match[2] === undefined ? '' : unescapedName(match[2])
    if (asUser !== '' && asUser !== name)
      return {
        refused:
          'Authentication failed: Client requested an authorization id that is different from username',
      }
    this.#isToken = match[6]!.split(',').some(extension => extension.toLowerCase() === 'tokenauth=true')
    this.#identity = this.#options.credentialOf(name, this.#isToken)
    const { credential } = this.#identity
    const nonce = match[5]! + this.#options.nonce
    const reply = `r=${nonce},s=${credential.salt.toString('base64')},i=${credential.iterations}`
    this.#first = { header: match[1]!, bare: match[3]!, reply, nonce }
    return { reply: Buffer.from(reply), user: null }
  }

  #finish(text: string, first: First): SaslStep {
    const { mechanism } = this.#options
    const { credential, user, lifetimeMs } = this.#identity!
    const { storedKey, serverKey } = credential
    const [, withoutProof, binding, nonce, proof] =
      /^(c=([^,]+),r=([^,]+)(?:,[a-zA-Z]+=[^,]*)*),p=([^,]+)$/.exec(text) ?? []
    // librdkafka before 2.6.1 sends its own nonce again in front of the combined nonce. Accept that, as
    // Apache Kafka 3.9 does.
    const isOfThisExchange =
      binding === Buffer.from(first.header).toString('base64') &&
      nonce?.endsWith(first.nonce) === true &&
      proof !== undefined
    if (!isOfThisExchange) return { refused: 'Authentication failed: the last SCRAM message is invalid' }
    const transcript = `${first.bare},${first.reply},${withoutProof}`
    const signature = hmac(mechanism, storedKey, transcript)
    const given = Buffer.from(proof!, 'base64')
    const isRight =
      given.length === signature.length &&
      isSameSecret(hashed(mechanism, xor(given, signature)), storedKey) &&
      user !== null
    if (!isRight)
      return {
        refused: `Authentication failed during authentication due to invalid credentials with SASL mechanism ${mechanism}`,
      }
    return {
      reply: Buffer.from(`v=${hmac(mechanism, serverKey, transcript).toString('base64')}`),
      user,
      lifetimeMs,
      isToken: this.#isToken,
    }
  }
}
