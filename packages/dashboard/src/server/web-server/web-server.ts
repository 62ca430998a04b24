import { createServer, type Server as HttpServer } from 'node:http'
import type { Server } from 'node:net'
import { createAdaptorServer } from '@hono/node-server'
import { ConfigError, type Timer, type TlsServer } from '@vivarium/platform'
import { secureHttp } from '@vivarium/platform/https'
import type { Hono } from 'hono'
import { withoutBasePath } from './public-url.ts'

/** Serves the dashboard, with TLS if the settings have a certificate. */
export class WebServer {
  readonly #http: HttpServer
  readonly #listener: Server
  readonly #renewal: Timer | undefined

  constructor(app: Hono, secure: { tls: TlsServer; renewal: Timer } | undefined, basePath: string) {
    this.#http = createAdaptorServer({ fetch: app.fetch }) as HttpServer
    this.#http.prependListener('request', request => {
      request.url = withoutBasePath(request.url!, basePath)
    })
    this.#listener = secure === undefined ? this.#http : secureHttp(this.#http, secure.tls, redirectToTls())
    this.#renewal = secure?.renewal
  }

  /** Resolves to the port. Rejects with a ConfigError if another program uses the port. */
  listen(host: string, port: number): Promise<number> {
    return new Promise((resolve, reject) => {
      this.#listener.once('error', error => reject(cannotListen(error, host, port)))
      this.#listener.listen(port, host, () => {
        const address = this.#listener.address()
        resolve(typeof address === 'object' && address !== null ? address.port : port)
      })
    })
  }

  close(): void {
    this.#renewal?.cancel()
    this.#http.closeAllConnections()
    this.#listener.close()
  }
}

/** Redirects to https, because users often type an address without it. */
function redirectToTls(): HttpServer {
  return createServer((request, response) => {
    const { host = 'localhost' } = request.headers
    response.writeHead(308, { location: `https://${host}${request.url}`, connection: 'close' }).end()
  })
}

function cannotListen(error: NodeJS.ErrnoException, host: string, port: number): Error {
  if (error.code !== 'EADDRINUSE') return error
  return new ConfigError({
    key: 'port',
    value: `${host}:${port}`,
    where: 'dashboard.json',
    problem: 'is taken by another program',
    fix: 'stop that program, or choose another port',
    isTransient: true,
  })
}
