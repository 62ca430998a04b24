/**
 * SASL DIGEST-MD5 (RFC 2831), as far as ZooKeeper uses it: both sides prove that they know the password, and
 * nothing is encrypted.
 *
 *     server ──► realm="zk-sasl-md5",nonce="…",qop="auth",charset=utf-8,algorithm=md5-sess
 *     client ──► username="anna",realm="zk-sasl-md5",nonce="…",cnonce="…",nc=00000001,…,response=…
 *     server ──► rspauth=…
 */

/** Names on which both sides must agree. */
export interface DigestService {
  readonly protocol: string
  readonly server: string
}

export const digestServices: Readonly<Record<'client' | 'quorum', DigestService>> = {
  client: { protocol: 'zookeeper', server: 'zk-sasl-md5' },
  quorum: { protocol: 'zookeeper-quorum', server: 'zk-quorum-sasl-md5' },
}

export interface Credentials {
  readonly username: string
  readonly password: string
}

/** Next step of the server: its response, with the user once authenticated; or the reason for a failure. */
export type DigestStep =
  | { readonly reply: Buffer; readonly user: string | null }
  | { readonly refused: string }

/** Java rejects longer messages, too. */
const maxMessageBytes = 4096
const invalidCredentials = 'unknown user or wrong password'

/** The server's side of one authentication. */
export class DigestServer {
  readonly #service: DigestService
  readonly #nonce: string
  readonly #passwordOf: (user: string) => string | null
  #phase: 'new' | 'challenged' | 'over' = 'new'

  /** `nonce`: random text without quotes, new for each authentication. */
  constructor(service: DigestService, nonce: string, passwordOf: (user: string) => string | null) {
    this.#service = service
    this.#nonce = nonce
    this.#passwordOf = passwordOf
  }

  take(message: Buffer): DigestStep {
    const phase = this.#phase
    this.#phase = phase === 'new' ? 'challenged' : 'over'
    if (phase === 'challenged') return this.#check(message)
    if (phase === 'over') return { refused: 'the authentication is already complete' }
    if (message.length > 0) return { refused: 'the mechanism is not DIGEST-MD5' }
    const challenge = `realm="${this.#service.server}",nonce="${this.#nonce}",qop="auth",charset=utf-8,algorithm=md5-sess`
    return { reply: Buffer.from(challenge), user: null }
  }

  #check(message: Buffer): DigestStep {
    const given = directivesIn(message)
    const user = given?.get('username') ?? ''
    const cnonce = given?.get('cnonce') ?? ''
    const { protocol, server } = this.#service
    const isOfThisExchange =
      given?.get('nonce') === this.#nonce &&
      given.get('nc') === '00000001' &&
      (given.get('realm') ?? '') === server &&
      given.get('digest-uri') === `${protocol}/${server}` &&
      (given.get('qop') ?? 'auth') === 'auth'
    if (!isOfThisExchange || user === '' || cnonce === '')
      return { refused: 'the DIGEST-MD5 response is invalid' }
    const authzid = given.get('authzid') ?? ''
    // Otherwise a user could impersonate another.
    if (authzid !== '' && authzid !== user) return { refused: 'a user may authenticate only as itself' }
    const password = this.#passwordOf(user)
    const values = { user, password: password ?? '', nonce: this.#nonce, cnonce, authzid }
    const isRight = isSame(given.get('response') ?? '', proof(this.#service, values, 'AUTHENTICATE'))
    if (password === null || !isRight) return { refused: invalidCredentials }
    return { reply: Buffer.from(`rspauth=${proof(this.#service, values, '')}`), user }
  }
}

/** The other side violates the protocol, or fails to prove that it knows the password. */
export class DigestError extends Error {
  override name = 'DigestError'
}

/** The client's side of one authentication. */
export class DigestClient {
  readonly #service: DigestService
  readonly #credentials: Credentials
  readonly #cnonce: string
  /** Proof that the server must give in return. */
  #expected: string | null = null

  /** `cnonce`: random text without quotes, new for each authentication. */
  constructor(service: DigestService, credentials: Credentials, cnonce: string) {
    this.#service = service
    this.#credentials = credentials
    this.#cnonce = cnonce
  }

  /**
   * Takes the server's message and returns the response, or null once the authentication is complete. Throws
   * a DigestError if the authentication fails.
   */
  take(message: Buffer | null): Buffer | null {
    const given = message === null ? null : directivesIn(message)
    if (this.#expected !== null) {
      if (isSame(given?.get('rspauth') ?? '', this.#expected)) return null
      throw new DigestError('the server failed to prove that it knows the password')
    }
    const nonce = given?.get('nonce') ?? ''
    const qop = given?.get('qop')?.split(/\s*,\s*/) ?? ['auth']
    if (nonce === '' || !qop.includes('auth') || given!.get('algorithm') !== 'md5-sess')
      throw new DigestError('the server does not offer DIGEST-MD5 authentication')
    const { username: user, password } = this.#credentials
    const values = { user, password, nonce, cnonce: this.#cnonce, authzid: '' }
    this.#expected = proof(this.#service, values, '')
    const { protocol, server } = this.#service
    const fields = [
      'charset=utf-8',
      `username=${quoted(user)}`,
      `realm=${quoted(server)}`,
      `nonce=${quoted(nonce)}`,
      'nc=00000001',
      `cnonce=${quoted(this.#cnonce)}`,
      `digest-uri=${quoted(`${protocol}/${server}`)}`,
      `response=${proof(this.#service, values, 'AUTHENTICATE')}`,
      'qop=auth',
    ]
    return Buffer.from(fields.join(','))
  }
}

/** The response of a client (`AUTHENTICATE`), or of a server (empty). */
function proof(
  { protocol, server }: DigestService,
  given: { user: string; password: string; nonce: string; cnonce: string; authzid: string },
  method: 'AUTHENTICATE' | '',
): string {
  const { user, password, nonce, cnonce, authzid } = given
  const secret = Buffer.concat([
    latin1IfPossible(user),
    Buffer.from(`:${server}:`),
    latin1IfPossible(password),
  ])
  const session = `:${nonce}:${cnonce}${authzid === '' ? '' : `:${authzid}`}`
  const a1 = md5(Buffer.concat([md5(secret), Buffer.from(session)])).toString('hex')
  const a2 = md5(Buffer.from(`${method}:${protocol}/${server}`)).toString('hex')
  return md5(Buffer.from(`${a1}:${nonce}:00000001:${cnonce}:auth:${a2}`)).toString('hex')
}

/** RFC 2831 hashes text in ISO 8859-1 if that has all its characters, and else in UTF-8. */
function latin1IfPossible(text: string): Buffer {
  return Buffer.from(text, /^[\0-\xff]*$/.test(text) ? 'latin1' : 'utf8')
}

function md5(bytes: Buffer): Buffer {
  return crypto().createHash('md5').update(bytes).digest()
}

/** Compares in constant time. */
function isSame(given: string, expected: string): boolean {
  const [a, b] = [Buffer.from(given), Buffer.from(expected)]
  return a.length === b.length && crypto().timingSafeEqual(a, b)
}

/** Loaded on first use, because it slows down startup. */
function crypto(): typeof import('node:crypto') {
  return process.getBuiltinModule('node:crypto')
}

function quoted(text: string): string {
  return `"${text.replace(/["\\]/g, '\\$&')}"`
}

const directive = /\s*([a-z-]+)\s*=\s*(?:"((?:[^"\\]|\\.)*)"|([^\s",]+))\s*(?:,|$)/iy

/**
 * Reads `name=value,name="value"`. Returns null if the message is too long, is malformed, or has the same
 * name twice.
 */
function directivesIn(message: Buffer): ReadonlyMap<string, string> | null {
  if (message.length > maxMessageBytes) return null
  const text = message.toString('utf8')
  const found = new Map<string, string>()
  directive.lastIndex = 0
  while (directive.lastIndex < text.length) {
    const match = directive.exec(text)
    if (match === null) return null
    const name = match[1]!.toLowerCase()
    if (found.has(name)) return null
    found.set(name, match[2]?.replace(/\\(.)/gs, '$1') ?? match[3]!)
  }
  return found
}
