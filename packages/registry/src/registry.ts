import { createServer, type Server as HttpServer } from 'node:http'
import type { Server } from 'node:net'
import { createAdaptorServer } from '@hono/node-server'
import { Cluster } from '@vivarium/kafka-client'
import { type Clock, ConfigError, type Log, type Network, type Random, type Timer } from '@vivarium/platform'
import { secureHttp } from '@vivarium/platform/https'
import { renewCertificates } from '@vivarium/platform/internal'
import { isLoopback } from '@vivarium/platform/internal/base'
import { createApp } from './http/app.ts'
import { BasicAuth } from './http/basic-auth.ts'
import { answerDirectly } from './http/direct.ts'
import { RegistryNode } from './node.ts'
import { addressOf, type ListenerSettings, type RegistrySettings } from './settings.ts'

export interface RegistryWorld {
  readonly clock: Clock
  readonly network: Network
  readonly random: Random
  readonly log: Log
}

/** How long requests wait for a new leader, beyond the session timeout. */
const extraTimeoutMs = 10_000

/** An instance of the schema registry: serves clients, and stores the schemas in a topic. */
export class SchemaRegistryServer implements AsyncDisposable {
  readonly #settings: RegistrySettings
  readonly #log: Log
  readonly #clock: Clock
  readonly #renewals: Timer[] = []
  readonly #cluster: Cluster
  readonly #node: RegistryNode
  readonly #login: BasicAuth | null
  readonly #servers: { http: HttpServer; listener: Server }[] = []

  constructor(settings: RegistrySettings, { clock, network, random, log }: RegistryWorld) {
    this.#settings = settings
    this.#log = log.named('SchemaRegistry')
    this.#clock = clock
    const options = { ...settings.brokers, clock, network, random, clientId: 'vivarium-registry' }
    this.#cluster = new Cluster(options)
    this.#node = new RegistryNode(this.#cluster, settings, this.#log)
    this.#login = settings.asksForLogin
      ? new BasicAuth({ ...options, clientId: 'vivarium-registry-login' })
      : null
  }

  /** Reads all schemas, then starts serving clients. Returns the listeners' URLs. */
  async start(): Promise<string[]> {
    const { listeners, groupId, hostName, mayWrite, sessionTimeoutMs, timeoutMs } = this.#settings
    const serverTls = listeners.find(({ tls }) => tls !== null)?.tls
    this.#renew(this.#settings.brokers.tls, 'client')
    this.#renew(serverTls, 'server')
    await this.#node.start()
    const app = createApp({
      node: this.#node,
      login: this.#login,
      isLocal: listeners.every(({ host }) => isLoopback(host)),
      clusterId: () => ({
        'kafka-cluster': this.#cluster.clusterId ?? '',
        'schema-registry-cluster': groupId,
      }),
      electionTimeoutMs: sessionTimeoutMs + extraTimeoutMs,
      timeoutMs,
      serverName: this.#settings.leaderServerName ?? null,
      get trusted() {
        return serverTls?.trusted ?? null
      },
      get identity() {
        if (serverTls?.key == null || serverTls.clientAuth !== 'required') return null
        return { key: serverTls.key, cert: serverTls.certificates.join('') }
      },
      pause: ms => this.#cluster.pause(ms),
    })
    const bound: ListenerSettings[] = []
    for (const listener of listeners)
      bound.push({ ...listener, port: await this.#listen(listener, app.fetch) })
    const [{ port, tls }] = bound as [ListenerSettings]
    const scheme = tls === null ? 'http' : 'https'
    this.#node.join({ version: 1, host: hostName, port, master_eligibility: mayWrite, scheme, leader: false })
    const addresses = bound.map(addressOf)
    this.#log.info(`Serving ${addresses.join(' and ')}`)
    return addresses
  }

  /** Resolves when there is a leader, so that writes are possible. */
  async untilWritable(): Promise<void> {
    await this.#node.writer(this.#settings.sessionTimeoutMs + extraTimeoutMs)
  }

  /** Serves a serializer in the same thread, which cannot wait for an HTTP response. Only for tests. */
  answerDirectly(request: { method: string; path: string; body: string }): { status: number; body: string } {
    return answerDirectly(this.#node, request)
  }

  #listen(
    { host, port, tls }: ListenerSettings,
    fetch: Parameters<typeof createAdaptorServer>[0]['fetch'],
  ): Promise<number> {
    const http = createAdaptorServer({ fetch, createServer }) as HttpServer
    const onRefused = (client: string, problem: string) =>
      this.#log.debug(`Refused a connection from ${client}: ${problem}`)
    const listener = tls === null ? http : secureHttp(http, { ...tls, current: tls, onRefused })
    this.#servers.push({ http, listener })
    return new Promise((resolve, reject) => {
      listener.once('error', (error: NodeJS.ErrnoException) => {
        const fix = 'stop the program that uses the port, or choose another one'
        reject(
          error.code === 'EADDRINUSE'
            ? new ConfigError({
                key: 'listeners',
                value: `${host}:${port}`,
                problem: 'is already in use',
                fix,
                isTransient: true,
              })
            : error,
        )
      })
      listener.listen(port, host, () => {
        const address = listener.address()
        resolve(typeof address === 'object' && address !== null ? address.port : port)
      })
    })
  }

  /** Shuts down gracefully: hands over leadership and closes all connections. */
  async stop(): Promise<void> {
    await this.#node.stop()
    this.#close()
    await this.#login?.close()
    await this.#cluster.close()
  }

  /** Stops as if killed: the others notice only after the session timeout. */
  async kill(): Promise<void> {
    this.#close()
    await this.#cluster.close()
    await this.#login?.close()
  }

  #renew(tls: unknown, side: 'client' | 'server'): void {
    const read = this.#settings.readCertificates
    if (read === undefined || !(tls instanceof Object)) return
    const world = { clock: this.#clock, log: this.#log }
    this.#renewals.push(renewCertificates(world, tls, async () => (await read())[side] as object))
  }

  #close(): void {
    for (const timer of this.#renewals) timer.cancel()
    for (const { http, listener } of this.#servers) {
      listener.close()
      http.closeAllConnections()
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop()
  }
}
