import { MalformedBytesError, type Span } from '@vivarium/bytes'
import { background, type Log } from '@vivarium/platform'
import {
  authPacket,
  errorCode,
  getSaslRequest,
  type Id,
  opCode,
  replyHeader,
  setSaslResponse,
} from '@vivarium/zookeeper-protocol'
import { superScheme } from '../access/acl.ts'
import { identitiesIn } from '../access/authentication.ts'
import type { ClientLogins } from '../access/client-logins.ts'
import type { AccessValues } from '../access/keys.ts'
import type { SaslServer, SaslStep } from '../access/sasl.ts'
import type { ServerStats } from '../stats.ts'
import type { ReplyStream } from './reply-stream.ts'

/** The server's side of authentication. */
export interface AuthenticationHost {
  readonly stats: ServerStats
  readonly log: Log
  readonly logins: ClientLogins
  readonly access: AccessValues
  /** Starts a SASL exchange; null if SASL is not configured. */
  readonly newSaslServer: (() => SaslServer) | null
}

interface AuthenticatingClient {
  identities: Id[]
  readonly remoteText: string
  readonly hasSession: boolean
  /** Called when `identities` has grown. */
  authenticated(): void
  /** Called when `isBusy` has become false. */
  proceed(): void
  closeAfterFlush(): void
}

/** Handles one client's authentication requests. */
export class Authentication {
  readonly #client: AuthenticatingClient
  readonly #host: AuthenticationHost
  readonly #replies: ReplyStream
  #sasl: SaslServer | null = null
  /** Whether a token is being verified. Later requests must wait, because they may depend on the outcome. */
  isBusy = false
  /** Whether the client must authenticate before it may do anything else. */
  isMissing: boolean

  constructor(client: AuthenticatingClient, host: AuthenticationHost, replies: ReplyStream) {
    this.#client = client
    this.#host = host
    this.#replies = replies
    this.isMissing = this.#isMissing()
  }

  #isMissing(): boolean {
    const { requiredSchemes } = this.#host.logins
    return requiredSchemes !== null && !this.#client.identities.some(id => requiredSchemes.has(id.scheme!))
  }

  /** Handles a request with opcode `auth` or `sasl`. */
  take(code: number, xid: number, body: Span): void {
    try {
      if (code === opCode.sasl) this.#takeToken(xid, getSaslRequest.read(body.reader()).token)
      else this.#authenticate(xid, authPacket.read(body.reader()))
    } catch (error) {
      if (!(error instanceof MalformedBytesError)) throw error
      this.#refuse(xid, errorCode.AUTHFAILED, `its request cannot be read (${error.message})`)
    }
  }

  #authenticate(xid: number, packet: { scheme: string | null; auth: Buffer | null }): void {
    if (packet.scheme === 'ensemble' && this.#host.logins.ensembleNames !== undefined)
      return this.#checkEnsemble(xid, packet.auth?.toString() ?? '', this.#host.logins.ensembleNames)
    const proved = identitiesIn(packet, this.#host.access)
    if (proved === null)
      return this.#refuse(xid, errorCode.AUTHFAILED, `scheme ${JSON.stringify(packet.scheme)}`)
    this.#prove(proved)
    this.#host.log.debug(`Authentication succeeded for scheme: ${packet.scheme}`)
    this.#replies.header(xid, 0n, errorCode.OK)
  }

  /**
   * Checks the ensemble name that a client has sent. If the client has reached the wrong ensemble, closes
   * only the connection instead of failing the authentication, so that the client tries its next server.
   */
  #checkEnsemble(xid: number, name: string, names: ReadonlySet<string>): void {
    const outcome = name === '' || names.size === 0 ? 'skip' : names.has(name) ? 'success' : 'fail'
    this.#host.stats.ensembleAuth[outcome]++
    if (outcome !== 'fail') return this.#replies.header(xid, 0n, errorCode.OK)
    this.#disconnect(
      `Unexpected ensemble name: ensemble name: ${JSON.stringify(name.slice(0, 200))} client ip: ${this.#client.remoteText}`,
    )
  }

  #takeToken(xid: number, token: Buffer | null): void {
    const { newSaslServer } = this.#host
    // A reply without a token tells the client that SASL is not configured here.
    if (newSaslServer === null) return this.#answerToken(xid, errorCode.OK, null)
    this.#sasl ??= newSaslServer()
    const step = this.#sasl.take(token ?? Buffer.alloc(0))
    if (!(step instanceof Promise)) return this.#answerStep(xid, step)
    this.isBusy = true
    const answered = step.then(next => {
      this.isBusy = false
      if (!this.#client.hasSession) return
      this.#answerStep(xid, next)
      this.#client.proceed()
    })
    background(answered, error => {
      throw error
    })
  }

  #answerStep(xid: number, step: SaslStep): void {
    const { superUsers, mayFail } = this.#host.logins
    if ('refused' in step) {
      if (!mayFail || this.isMissing) return this.#refuseSasl(xid, step.refused)
      this.#sasl = null
      this.#host.log.warn(
        `Client ${this.#client.remoteText} failed to SASL authenticate: ${step.refused}. Maintaining client connection despite SASL authentication failure.`,
      )
      return this.#answerToken(xid, errorCode.OK, null)
    }
    const { user, reply } = step
    if (user !== null) {
      this.#prove([{ scheme: 'sasl', id: user }])
      if (superUsers.has(user)) this.#prove([{ scheme: superScheme, id: '' }])
      this.#host.log.debug(`Client ${this.#client.remoteText} has authenticated as ${user}`)
    }
    this.#answerToken(xid, errorCode.OK, reply)
  }

  #prove(proved: readonly Id[]): void {
    const { identities } = this.#client
    const isKnown = (id: Id) => identities.some(known => known.scheme === id.scheme && known.id === id.id)
    this.#client.identities = [...identities, ...proved.filter(id => !isKnown(id))]
    this.#client.authenticated()
    this.isMissing = this.#isMissing()
  }

  // ---- rejections -----------------------------------------------------------------------------------------

  /** Rejects any other request from a client that must authenticate first. */
  demand(xid: number): void {
    const schemes = [...this.#host.logins.requiredSchemes!].join(', ')
    this.#refuse(xid, errorCode.SESSIONCLOSEDREQUIRESASLAUTH, `it must authenticate first (${schemes})`)
  }

  #refuse(xid: number, code: number, reason: string): void {
    this.#replies.header(xid, 0n, code)
    this.#disconnect(`Authentication failed for client ${this.#client.remoteText}: ${reason}`)
  }

  #refuseSasl(xid: number, reason: string): void {
    const code = this.isMissing ? errorCode.SESSIONCLOSEDREQUIRESASLAUTH : errorCode.AUTHFAILED
    this.#answerToken(xid, code, null)
    this.#disconnect(`Client ${this.#client.remoteText} failed to SASL authenticate: ${reason}`)
  }

  #disconnect(message: string): void {
    this.#host.stats.authFailures++
    this.#host.log.warn(message)
    this.#client.closeAfterFlush()
  }

  #answerToken(xid: number, err: number, token: Buffer | null): void {
    const { out } = this.#replies
    const start = this.#replies.begin()
    replyHeader.write(out, { xid, zxid: 0n, err })
    setSaslResponse.write(out, { token })
    this.#replies.end(start)
  }
}
