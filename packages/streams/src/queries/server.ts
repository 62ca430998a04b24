import { once } from 'node:events'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { isWildcard, prometheusText } from '@vivarium/platform'
import { isLoopback } from '@vivarium/platform/internal/base'
import { describe } from '../describe.ts'
import type { Instance } from '../runtime/instance.ts'
import type { QueryOptions } from '../runtime/options.ts'
import { bytesOf, idOf } from '../state/ids.ts'
import { Access } from './access.ts'
import { addressOf, ownAddress } from './addresses.ts'
import { instanceMetrics } from './metrics.ts'
import { decodeEntry, type ReadRange, readEntries, type StoredEntry } from './reader.ts'
import type { Queries, SentEntry } from './remote.ts'

/** Maximum number of entries in a response under `/tables`. Queries between instances are not limited. */
const maxEntries = 10_000

/**
 * Serves interactive queries over HTTP. Users and other programs request `/tables/NAME` or `/tables/NAME/KEY`
 * and get JSON, no matter which instance has the key. Instances request `/tasks/TASK/NAME` from each other.
 * The server also provides `/status`, `/topology` and `/metrics`.
 */
export class QueryServer {
  readonly #instance: Instance
  readonly #queries: Queries
  readonly #options: QueryOptions
  readonly #access: Access
  readonly #server: Server

  constructor(instance: Instance, queries: Queries, options: QueryOptions) {
    this.#instance = instance
    this.#queries = queries
    this.#options = options
    this.#access = new Access(options)
    const serve = (request: IncomingMessage, response: ServerResponse) =>
      this.#answer(request, response).catch((error: Error) =>
        send(response, error instanceof URIError ? 400 : 503, error.message),
      )
    this.#server = options.tls === undefined ? createServer(serve) : createTlsServer(options.tls, serve)
  }

  /** Returns the address to advertise. `brokerHost` is the host of any broker. */
  async listen(brokerHost: string): Promise<string> {
    const { host = '127.0.0.1', port = 0, token, advertisedHost, advertisedPort } = this.#options
    await once(this.#server.listen(port, host), 'listening')
    const bound = this.#server.address() as AddressInfo
    if (token === undefined && !isLoopback(bound.address))
      this.#instance.warn(
        `anyone who can reach ${addressOf(bound.address, bound.port)} can read all tables; set queries.token, and queries.tls`,
      )
    const name =
      advertisedHost ??
      (isWildcard(bound.address) ? await ownAddress(brokerHost, bound.family === 'IPv6') : host)
    return addressOf(name, advertisedPort ?? bound.port)
  }

  close(): void {
    this.#server.close()
    this.#server.closeAllConnections()
  }

  async #answer({ url = '/', method, headers }: IncomingMessage, response: ServerResponse): Promise<void> {
    response.setHeaders(new Map(Object.entries(this.#access.corsHeaders(headers))))
    // A browser's preflight request has no token.
    if (method === 'OPTIONS') return void response.writeHead(204).end()
    const refusal = this.#access.refusalOf(headers)
    if (refusal?.status === 401) response.setHeader('www-authenticate', 'Bearer')
    if (refusal !== null) return send(response, refusal.status, refusal.message)
    if (method !== 'GET') return send(response, 405, 'only GET is supported')
    const { pathname, searchParams } = new URL(url, 'http://localhost')
    const [kind, first = '', second] = pathname.split('/').slice(1).map(decodeURIComponent)
    const range = rangeOf(searchParams, kind === 'tasks' ? Number.POSITIVE_INFINITY : maxEntries)
    switch (kind) {
      case 'status':
        return sendJson(response, this.#instance.status())
      case 'topology':
        return sendJson(response, describe(this.#instance.topology))
      case 'metrics':
        return send(
          response,
          200,
          [...prometheusText(instanceMetrics, this.#instance)].join(''),
          'text/plain; version=0.0.4',
        )
      case 'tables':
        return this.#table(response, first, second, range)
      case 'tasks':
        return this.#task(response, first, second ?? '', searchParams.get('key'), range)
      default:
        return send(
          response,
          404,
          'not found; the routes are /tables/NAME, /tables/NAME/KEY, /status, /topology and /metrics',
        )
    }
  }

  async #table(
    response: ServerResponse,
    name: string,
    key: string | undefined,
    range: ReadRange,
  ): Promise<void> {
    const spec = this.#instance.topology.stores.find(store => store.name === name)
    if (spec === undefined) return send(response, 404, `there is no table '${name}'`)
    const id = key === undefined ? undefined : idOf(Buffer.from(key, 'utf8'))
    const entries = await this.#queries.ask(spec, id, range)
    return sendJson(
      response,
      entries.map(entry => decodeEntry(spec, entry)),
    )
  }

  #task(response: ServerResponse, id: string, name: string, key: string | null, range: ReadRange): void {
    const running = this.#instance.tasks.running.get(id)
    const spec = running?.sub.stores.find(store => store.name === name)
    if (running === undefined || spec === undefined)
      return send(response, 503, `task ${id} is not on this instance, or its state is being restored`)
    const wanted = key === null ? undefined : idOf(Buffer.from(key, 'base64url'))
    return sendJson(response, readEntries(running.task, spec, wanted, range).map(sentEntry))
  }
}

function sentEntry({ key, value, window, timestampMs }: StoredEntry): SentEntry {
  return { key: bytesOf(key).toString('base64url'), value: value.toString('base64url'), window, timestampMs }
}

function rangeOf(query: URLSearchParams, max: number): ReadRange {
  const number = (name: string, otherwise: number) => {
    const value = Number(query.get(name) ?? otherwise)
    return Number.isFinite(value) ? value : otherwise
  }
  return {
    fromMs: number('fromMs', 0),
    toMs: number('toMs', Number.MAX_SAFE_INTEGER),
    limit: Math.min(number('limit', max), max),
  }
}

function sendJson(response: ServerResponse, body: unknown): void {
  send(response, 200, JSON.stringify(body), 'application/json')
}

function send(response: ServerResponse, status: number, body: string, type = 'text/plain'): void {
  response.writeHead(status, { 'content-type': type, 'x-content-type-options': 'nosniff' }).end(body)
}
