import { createHash, timingSafeEqual } from 'node:crypto'
import type { IncomingHttpHeaders } from 'node:http'
import { isIP } from 'node:net'
import { isLoopback } from '@vivarium/platform/internal/base'
import type { QueryOptions } from '../runtime/options.ts'

export interface Refusal {
  readonly status: 401 | 403
  readonly message: string
}

/** Decides who may read from a query server. */
export class Access {
  readonly #tokenHash: Buffer | null
  readonly #origins: ReadonlySet<string>
  /** The host names that a server on loopback accepts in the Host header; null to accept any. */
  readonly #names: ReadonlySet<string> | null

  constructor(options: QueryOptions) {
    const { token, tls, allowedOrigins = [], host = '127.0.0.1', advertisedHost = host } = options
    // An unset environment variable must not switch authentication off.
    if ('token' in options && (typeof token !== 'string' || !/^[!-~]+$/.test(token)))
      throw new TypeError('queries.token must be a string of printable ASCII characters, without spaces')
    if (tls !== undefined && tls.pfx === undefined && (tls.key === undefined || tls.cert === undefined))
      throw new TypeError('queries.tls needs key and cert, or pfx')
    this.#tokenHash = token === undefined ? null : hashOf(token)
    this.#origins = new Set(allowedOrigins.map(originOf))
    const pages = [...this.#origins].flatMap(origin => (origin === '*' ? [] : [new URL(origin).hostname]))
    const isGuarded = token === undefined && isLoopback(host) && !this.#origins.has('*')
    this.#names = isGuarded ? new Set(['localhost', advertisedHost.toLowerCase(), ...pages]) : null
  }

  /** The CORS headers for a request, if its origin is allowed. */
  corsHeaders({ origin }: IncomingHttpHeaders): Record<string, string> {
    if (origin === undefined || !(this.#origins.has('*') || this.#origins.has(origin)))
      return { vary: 'origin' }
    return {
      vary: 'origin',
      'access-control-allow-origin': origin,
      'access-control-allow-headers': 'authorization',
    }
  }

  /** Returns null if the request is allowed. */
  refusalOf({ authorization = '', host = 'localhost' }: IncomingHttpHeaders): Refusal | null {
    const name = host
      .replace(/:\d+$/, '')
      .replace(/^\[|\]$/g, '')
      .toLowerCase()
    // A page whose own name resolves to this machine would count as the same origin (DNS rebinding).
    if (this.#names !== null && !this.#names.has(name) && isIP(name) === 0)
      return {
        status: 403,
        message: 'this Host header is not allowed; add it to queries.allowedOrigins, or set queries.token',
      }
    if (this.#tokenHash === null) return null
    const [, given = ''] = /^bearer +(\S+)$/i.exec(authorization) ?? []
    if (timingSafeEqual(hashOf(given), this.#tokenHash)) return null
    return {
      status: 401,
      message: "the token is missing or wrong; send queries.token as 'Authorization: Bearer TOKEN'",
    }
  }
}

function hashOf(token: string): Buffer {
  return createHash('sha256').update(token).digest()
}

function originOf(text: string): string {
  const origin = text === '*' ? text : (URL.parse(text)?.origin ?? 'null')
  if (origin === 'null')
    throw new TypeError(`'${text}' in queries.allowedOrigins is not an origin such as https://shop.example`)
  return origin
}
