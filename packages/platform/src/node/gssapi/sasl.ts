/**
 * SASL/GSSAPI (RFC 4752) without a security layer, as ZooKeeper and Kafka use it. Java's clients do not
 * request mutual authentication, and so skip the second and third of these messages:
 *
 *     client ──► service ticket and authenticator
 *     server ──► proof that it has the service's key
 *     client ──► (empty)
 *     server ──► wrapped: the security layers on offer
 *     client ──► wrapped: the chosen layer, and an authorization id
 */
import { causes, KerberosError } from '../../kerberos/errors.ts'
import type { KerberosOptions } from '../../kerberos/options.ts'
import { servicePrincipal, withOwnHost } from './host-names.ts'
import { KerberosLogin, storeName } from './login.ts'
import { callGssapi, useKrb5Conf } from './threads.ts'

const noSecurityLayer = 1
/** The layer, and three bytes for the size of its messages. */
const layerChoice = Buffer.of(noSecurityLayer, 0, 0, 0)
/** Windows allows tokens of this size, for users in very many groups. */
export const maxKerberosTokenBytes = 65_535

/** The server to authenticate with, and the defaults of its protocol for options that are not set. */
export interface GssapiTarget {
  readonly host: string
  readonly serviceName: string
  readonly canonicalizeHostName: boolean
}

/** The client's side of one exchange. Its methods reject with a KerberosError. */
export class GssapiClient {
  readonly #options: KerberosOptions
  readonly #target: GssapiTarget
  readonly #login: KerberosLogin
  #state: 'new' | 'started' | 'verified' | 'complete' = 'new'
  #id = -1
  #attempt = ''
  /** The principals of both sides; empty before `start` has resolved. */
  parties: { readonly client: string; readonly service: string } = { client: '', service: '' }

  /**
   * Clients that are created with the same `options` object share their tickets. `warn` is called when a
   * ticket renewal fails.
   */
  constructor(options: KerberosOptions, target: GssapiTarget, warn: (message: string) => void) {
    this.#options = options
    this.#target = target
    this.#login = KerberosLogin.of(options, warn)
  }

  /** Whether the last token has been returned. The server still has to accept it. */
  get isComplete(): boolean {
    return this.#state === 'complete'
  }

  /** Returns the first token. */
  async start(): Promise<Buffer> {
    const {
      serviceName = this.#target.serviceName,
      canonicalizeHostName = this.#target.canonicalizeHostName,
    } = this.#options
    const { cache, principal } = await this.#login.ticket()
    const service = await servicePrincipal(serviceName, this.#target.host, canonicalizeHostName)
    this.#attempt = `Cannot authenticate as ${principal} with ${service}`
    const { id, token } = await callGssapi('initiate', this.#attempt, 'initiate', cache, service)
    this.#login.remember(service)
    this.parties = { client: principal, service }
    this.#id = id
    this.#state = 'started'
    return Buffer.from(token)
  }

  /** Returns the response to the server's token. */
  async step(token: Buffer | null): Promise<Buffer> {
    const [id, attempt, state] = [this.#id, this.#attempt, this.#state]
    if (!token?.length || token.length > maxKerberosTokenBytes || state === 'new' || state === 'complete')
      throw new KerberosError(attempt, causes.protocol)
    if (state === 'started') {
      this.#state = 'verified'
      return Buffer.from(await callGssapi('initiate', attempt, 'verify', id, copyOf(token)))
    }
    const offer = await callGssapi('initiate', attempt, 'unwrap', id, copyOf(token), false)
    if (offer.length !== layerChoice.length || (offer[0]! & noSecurityLayer) === 0)
      throw new KerberosError(attempt, causes.protocol, 'the server requires a security layer')
    const answer = await callGssapi('initiate', attempt, 'wrap', id, copyOf(layerChoice), true)
    this.#state = 'complete'
    return Buffer.from(answer)
  }

  /** Runs the whole exchange. `send` resolves to the server's reply, and rejects if the server refuses. */
  async authenticate(send: (token: Buffer) => Promise<Buffer>): Promise<void> {
    const ask = (token: Buffer) =>
      send(token).catch(error => {
        this.refused()
        throw error
      })
    let reply = await ask(await this.start())
    while (!this.isComplete) reply = await ask(await this.step(reply))
  }

  /** Call it when the server has refused a token. */
  refused(): void {
    this.#login.refused()
  }
}

/** A client that has proved its identity. */
export interface KerberosPeer {
  readonly principal: string
  /** The default realm of this machine, for `auth_to_local` rules. */
  readonly defaultRealm: string | null
}

/** Verifies tickets with the keytab of `options`. */
export class KerberosService {
  readonly #options: KerberosOptions
  #principal: Promise<string | null> | null = null

  constructor(options: KerberosOptions) {
    this.#options = options
  }

  /** Null for any principal of the keytab. */
  principal(): Promise<string | null> {
    const { principal = '*' } = this.#options
    this.#principal ??= principal === '*' ? Promise.resolve(null) : withOwnHost(principal)
    return this.#principal
  }

  /**
   * Rejects with a KerberosError unless the library loads and the keytab has the principal's key. Needs no
   * KDC.
   */
  async check(): Promise<void> {
    await useKrb5Conf(this.#options.krb5Conf)
    const [keytab, principal] = [storeName(this.#options.keytab), await this.principal()]
    const attempt = `Cannot accept Kerberos tickets for ${principal ?? 'any principal'} with ${keytab ?? 'the default keytab'}`
    await callGssapi('accept', attempt, 'inspectKeytab', keytab, principal)
  }

  /**
   * Begins the authentication of one client. Call the returned function with each of the client's tokens in
   * turn. Each call resolves to the token to send back, except for the last call, which resolves to the
   * client's identity. If the authentication fails, the call rejects with a KerberosError.
   */
  exchange(): (token: Buffer) => Promise<Buffer | KerberosPeer> {
    const steps = this.#steps()
    const ready = steps.next()
    return async token => {
      await ready
      const { value } = await steps.next(token)
      if (value === undefined) throw new KerberosError('The exchange is over', causes.protocol)
      return value
    }
  }

  async *#steps(): AsyncGenerator<Buffer | undefined, KerberosPeer | undefined, Buffer> {
    const first = yield undefined
    await useKrb5Conf(this.#options.krb5Conf)
    const principal = await this.principal()
    const attempt = `Cannot accept the Kerberos ticket as ${principal ?? 'a principal of the keytab'}`
    const checked = (token: Buffer) => {
      if (token.length > 0 && token.length <= maxKerberosTokenBytes) return copyOf(token)
      throw new KerberosError(attempt, causes.protocol, `a token of ${token.length} bytes`)
    }
    const keytab = storeName(this.#options.keytab)
    const { id, token, client, defaultRealm } = await callGssapi(
      'accept',
      attempt,
      'accept',
      keytab,
      principal,
      checked(first),
    )
    if (token.length > 0) yield Buffer.from(token)
    const last = yield Buffer.from(
      await callGssapi('accept', attempt, 'wrap', id, copyOf(layerChoice), false),
    )
    const choice = Buffer.from(await callGssapi('accept', attempt, 'unwrap', id, checked(last), true))
    if (choice.length < layerChoice.length || choice[0] !== noSecurityLayer)
      throw new KerberosError(attempt, causes.protocol, 'the client requires a security layer')
    const asked = choice.toString('utf8', layerChoice.length).replace(/\0$/, '')
    // Otherwise a client could act as somebody else (CVE-2023-44981). Some clients leave out their realm.
    if (asked !== '' && asked !== client && asked !== client.replace(/@[^@]*$/, ''))
      throw new KerberosError(
        attempt,
        causes.otherUser,
        `${client} asks for ${JSON.stringify(asked.slice(0, 200))}`,
      )
    return { principal: client, defaultRealm }
  }
}

/** A message to a thread would copy all the memory that a slice shares. */
function copyOf(bytes: Buffer): Uint8Array {
  return new Uint8Array(bytes)
}
