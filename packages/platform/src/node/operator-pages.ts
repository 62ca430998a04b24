import type { ServerResponse } from 'node:http'
import { pipeline } from 'node:stream/promises'
import { setImmediate as afterOthers } from 'node:timers/promises'
import { background } from '../background.ts'
import { isLoopback } from '../base/loopback.ts'
import { type Address, formatAddress } from '../network.ts'
import type { TlsServer } from '../tls/settings.ts'
import { type AllowedHosts, hostRefusal } from './host-check.ts'
import { secureHttp } from './secure-http.ts'

/** The HTTP endpoints of a server for monitoring, load balancers and supervisors. */
export interface OperatorPages {
  /** The metrics in Prometheus' text format, in chunks. `only` names the metrics to write; null: all. */
  metrics(only: ReadonlySet<string> | null): Iterable<string>
  /** Describes each problem that an operator should look at. Empty if all is well. */
  problems(): readonly string[]
  /** Reasons why the server should get no clients now. Empty if it is ready. */
  notReadyBecause(): readonly string[]
  /** Any other page; null if there is none at `path`. */
  page?(path: string, request: PageRequest): Promise<Page> | null
  /** The response to a POST request; null if there is none at `path`. The body may be left unread. */
  post?(path: string, request: PageRequest, body: AsyncIterable<Buffer>): Promise<Page> | null
}

export interface PageRequest {
  readonly query: URLSearchParams
  /** The Authorization header. */
  readonly authorization: string | null
  /** The address from which the connection came. */
  readonly remoteHost: string
  /** The Origin header, which browsers send with every POST request. */
  readonly origin?: string | undefined
}

export interface Page {
  readonly type: string
  readonly text: string
  /** Default: 200. */
  readonly status?: number
  readonly headers?: Readonly<Record<string, string>>
  /** Sent instead of `text`. */
  readonly bytes?: AsyncIterable<Buffer>
}

/**
 * Serves `/metrics`, `/health` and `/ready`. `/health` returns status 200 as long as the server works at all,
 * even if it has problems, because a restart would not solve them. `/ready` returns 503 while no clients
 * should be sent to the server. With `tls`, all three paths require TLS. Connections are closed after being
 * idle for `idleMs`; 0 disables that timeout. On loopback, all pages refuse foreign host names (`host-check.ts`).
 */
export async function serveOperatorPages(
  { allowedHosts, ...address }: Address & { readonly allowedHosts?: AllowedHosts },
  pages: OperatorPages,
  tls: TlsServer | null = null,
  idleMs?: number,
): Promise<{ port: number; close(): void }> {
  // Load node:http lazily, because command-line tools serve no HTTP and should start fast. Avoid `import`,
  // which would also load Node's WebSocket client and cost 16 MB.
  const { createServer } = process.getBuiltinModule('node:http')
  let isLocal = true
  const http = createServer((request, response) => {
    response.on('timeout', () => {
      // Keep the connection while a client that has sent its whole request waits for the response.
      if (!request.complete || response.headersSent) request.destroy()
    })
    const refusal = isLocal ? hostRefusal(request.headers.host, address.host, allowedHosts) : null
    if (refusal !== null) return answer(response, 403, { error: refusal })
    // The class URL would throw for some paths, such as `//`.
    const [path = '/', query = ''] = (request.url ?? '/').split('?')
    const asked = {
      query: new URLSearchParams(query),
      authorization: request.headers.authorization ?? null,
      origin: request.headers.origin,
      remoteHost: (request.socket.remoteAddress ?? '').replace(/^::ffff:/, ''),
    }
    if (request.method !== 'GET' && request.method !== 'HEAD') {
      const posted = (request.method === 'POST' && pages.post?.(path, asked, request)) || null
      return posted === null ? answer(response, 405, { error: 'use GET' }) : send(posted, response)
    }
    if (path === '/metrics') {
      // Apache's JMX exporter takes the same parameter.
      const names = new URLSearchParams(query).getAll('name[]')
      const text = pages.metrics(names.length === 0 ? null : new Set(names))
      response.writeHead(200, { 'content-type': 'text/plain; version=0.0.4; charset=utf-8' })
      // Waits for slow readers, and stops when they disconnect.
      return background(pipeline(yielding(text), response), () => response.destroy())
    }
    if (path === '/health') return answer(response, 200, { status: 'up', problems: pages.problems() })
    if (path === '/ready') {
      const reasons = pages.notReadyBecause()
      return reasons.length === 0
        ? answer(response, 200, { status: 'ready' })
        : answer(response, 503, { status: 'not ready', reasons })
    }
    const page = pages.page?.(path, asked) ?? null
    if (page === null)
      return answer(response, 404, { error: 'not found; the endpoints are /metrics, /health and /ready' })
    send(page, response)
  })
  if (idleMs !== undefined) {
    http.timeout = idleMs
    http.keepAliveTimeout = idleMs
  }
  const server = tls === null ? http : secureHttp(http, tls, tls.admitsPlain === true ? http : null)
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject)
    server.listen(address, resolve)
  })
  const bound = server.address()
  if (bound === null || typeof bound === 'string')
    throw new Error(`not listening on ${formatAddress(address)}`)
  // The configured host may be a name that resolves to a loopback address.
  isLocal = isLoopback(bound.address.replace(/^::ffff:/, ''))
  return {
    port: bound.port,
    close: () => {
      server.close()
      http.closeAllConnections()
    },
  }
}

function send(page: Promise<Page>, response: ServerResponse): void {
  background(
    page.then(async ({ type, text, status = 200, headers, bytes }) => {
      response.writeHead(status, { 'content-type': type, ...headers })
      if (bytes === undefined) response.end(text)
      else await pipeline(bytes, response)
    }),
    () => response.destroy(),
  )
}

function answer(response: ServerResponse, status: number, body: object): void {
  response.writeHead(status, { 'content-type': 'application/json' })
  response.end(`${JSON.stringify(body, null, 2)}\n`)
}

/** Yields to the server's clients between chunks: a broker with 10,000 topics has megabytes of metrics. */
async function* yielding(pieces: Iterable<string>): AsyncGenerator<string> {
  for (const piece of pieces) {
    yield piece
    await afterOthers()
  }
}
