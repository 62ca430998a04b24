import { errorCode, type SaslServerExchange } from '@vivarium/kafka-protocol'

export interface Exchange extends SaslServerExchange {
  /** Whether the credential of a successful exchange has been deleted since. Missing if the broker stores none. */
  isCredentialDeleted?(): boolean
}

/** Starts a SASL exchange with a mechanism. */
export type NewExchange = () => Exchange

export interface SaslAnswer {
  errorCode: number
  errorMessage: string | null
  authBytes: Buffer
  sessionLifetimeMs: number
}

/**
 * The SASL session of one connection. A client first selects a mechanism, and then exchanges that mechanism's
 * messages with the broker. Before the session expires, the client may re-authenticate, but only as the same
 * user (KIP-368).
 */
export class SaslSession {
  readonly #mechanisms: ReadonlyMap<string, NewExchange>
  readonly #maxSessionMs: ReadonlyMap<string, number>
  readonly #nowMs: () => number
  #mechanism: string | null = null
  #exchange: Exchange | null = null
  /** The exchange with which the client last authenticated. */
  #completed: Exchange | null = null
  #user: string | null = null
  #isToken = false
  #expiresMs = Number.POSITIVE_INFINITY

  /** `maxSessionMs`, by mechanism: 0 for sessions that do not expire. */
  constructor(
    mechanisms: ReadonlyMap<string, NewExchange>,
    maxSessionMs: ReadonlyMap<string, number>,
    nowMs: () => number,
  ) {
    this.#mechanisms = mechanisms
    this.#maxSessionMs = maxSessionMs
    this.#nowMs = nowMs
  }

  /** Null until the client has authenticated. */
  get user(): string | null {
    return this.#user
  }

  /** Null before the handshake. */
  get mechanism(): string | null {
    return this.#mechanism
  }

  /** Whether the client authenticated with a delegation token. */
  get isToken(): boolean {
    return this.#isToken
  }

  get isExpired(): boolean {
    return this.#nowMs() > this.#expiresMs
  }

  get isCredentialDeleted(): boolean {
    return this.#completed?.isCredentialDeleted?.() === true
  }

  choose(mechanism: string): { errorCode: number; mechanisms: string[] } {
    const mechanisms = [...this.#mechanisms.keys()]
    const begin = this.#mechanisms.get(mechanism)
    if (begin === undefined) return { errorCode: errorCode.UNSUPPORTED_SASL_MECHANISM, mechanisms }
    if (this.#user !== null && mechanism !== this.#mechanism)
      return { errorCode: errorCode.ILLEGAL_SASL_STATE, mechanisms }
    this.#mechanism = mechanism
    this.#exchange = begin()
    return { errorCode: errorCode.NONE, mechanisms }
  }

  async take(message: Buffer): Promise<SaslAnswer> {
    const exchange = this.#exchange
    if (exchange === null)
      return refusal(errorCode.ILLEGAL_SASL_STATE, 'SaslHandshake must come before SaslAuthenticate')
    const step = await exchange.take(message)
    if ('refused' in step) {
      this.#exchange = null
      return {
        ...refusal(errorCode.SASL_AUTHENTICATION_FAILED, step.refused),
        authBytes: step.reply ?? nothing,
      }
    }
    const answer = { errorCode: errorCode.NONE, errorMessage: null, authBytes: step.reply }
    if (step.user === null) return { ...answer, sessionLifetimeMs: 0 }
    this.#exchange = null
    if (this.#user !== null && step.user !== this.#user)
      return refusal(
        errorCode.SASL_AUTHENTICATION_FAILED,
        `Cannot change principals during re-authentication from User:${this.#user}: User:${step.user}`,
      )
    this.#user = step.user
    this.#completed = exchange
    this.#isToken = step.isToken === true
    const lifetimeMs = Math.min(
      this.#maxSessionMs.get(this.#mechanism!) || Number.POSITIVE_INFINITY,
      step.lifetimeMs ?? Number.POSITIVE_INFINITY,
    )
    this.#expiresMs = this.#nowMs() + lifetimeMs
    return { ...answer, sessionLifetimeMs: Number.isFinite(lifetimeMs) ? Math.floor(lifetimeMs) : 0 }
  }
}

const nothing = Buffer.alloc(0)

function refusal(code: number, errorMessage: string): SaslAnswer {
  return { errorCode: code, errorMessage, authBytes: nothing, sessionLifetimeMs: 0 }
}
