import {
  type ApiVersionsRequest,
  type DecodedRequest,
  encodeResponse,
  UnsupportedVersionError,
} from '@vivarium/kafka-protocol'
import { ConfigError, type Connection, type Listener, type Timer } from '@vivarium/platform'
import type { Broker } from '../broker.ts'
import { BlockPool } from '../requests/block-pool.ts'
import type { Handler, PipelinedHandler } from '../requests/handler.ts'
import { logged } from '../requests/logged-handlers.ts'
import { answerVersions } from '../requests/versions.ts'
import { Client } from '../security/client.ts'
import type { SaslAuthenticator } from '../security/sasl-authenticator.ts'
import type { ListenerSettings } from '../settings/listeners.ts'
import { ConnectionLimits } from './connection-limits.ts'
import { HungProducers } from './hung-producers.ts'
import { RequestConnection, versionsForNewerClient } from './request-connection.ts'

const idleCheckMs = 10_000

/** Timeout for receiving a request while memory is short. */
const maxReceivingMs = 30_000

/** Memory for requests where `queued.max.request.bytes` sets no limit. */
const defaultRequestBytes = 128 * 1024 * 1024

/** Memory for records that are being sent. At the limit, each response gets 64 KB. */
const responseBytes = 64 * 1024 * 1024

/** The sockets on which a broker listens, and the connections to them. */
export class Listeners {
  readonly #broker: Broker
  readonly #handlers: ReadonlyMap<number, Handler | PipelinedHandler>
  readonly #listeners = new Map<string, Listener>()
  /** Clients that are authenticating. */
  readonly #entering = new Set<SaslAuthenticator>()
  readonly #connections = new Set<RequestConnection>()
  readonly #limits: ConnectionLimits
  readonly #hungProducers: HungProducers
  readonly #memory: BlockPool
  /** Memory for requests of the controller. If it has a dedicated listener, clients cannot use that up. */
  readonly #controlMemory: BlockPool
  readonly #responseMemory = new BlockPool(responseBytes)
  #timer: Timer | null = null
  #revocationTimer: Timer | null = null
  #isOpen = false

  constructor(broker: Broker, handlers: readonly (Handler | PipelinedHandler)[]) {
    this.#broker = broker
    const requestLog = broker.log.named('kafka.request.logger')
    this.#handlers = new Map(handlers.map(handler => [handler.api.key, logged(handler, requestLog)]))
    const { values, interBrokerListener, controlPlaneListener } = broker.settings
    const limitBytes = values['queued.max.request.bytes']
    this.#memory = new BlockPool(limitBytes > 0 ? limitBytes : defaultRequestBytes)
    this.#controlMemory =
      controlPlaneListener === interBrokerListener ? this.#memory : new BlockPool(defaultRequestBytes)
    this.#hungProducers = new HungProducers(broker)
    this.#limits = new ConnectionLimits(broker, listener => this.#closeIdlest(listener))
  }

  get connectionCount(): number {
    return this.#connections.size
  }

  /**
   * Binds the addresses, but closes all connections immediately until `open` is called. Returns the port of
   * each listener by name. Rejects with a ConfigError if an address cannot be used.
   */
  async start(): Promise<Map<string, number>> {
    const { network, settings, security, clock, log } = this.#broker
    const ports = new Map<string, number>()
    for (const listener of settings.listeners) {
      try {
        const open = await network.listen(
          { host: listener.host, port: listener.port },
          connection => this.#accept(connection, listener),
          {
            tls: security.tls(listener),
            admit: host => this.#isOpen && this.#limits.admit(host, listener.name),
          },
        )
        this.#listeners.set(listener.name, open)
        ports.set(listener.name, open.address.port)
        log
          .named('kafka.network.DataPlaneAcceptor')
          .info(`Awaiting socket connections on ${listener.host}:${open.address.port}.`)
      } catch (error) {
        throw cannotListen(error as NodeJS.ErrnoException, listener, settings.file)
      }
    }
    security.watch(this.#listeners)
    security.onCredentialChange(() => this.#closeRevokedSoon())
    this.#timer = clock.every(idleCheckMs, () => this.#closeIdle())
    return ports
  }

  open(): void {
    this.#isOpen = true
  }

  /** Closes all connections, and rejects new connections until `open` is called. */
  refuse(reason: string): void {
    if (this.#isOpen) this.#broker.log.error(`Refusing all connections, because ${reason}`)
    this.#isOpen = false
    for (const connection of this.#connections) connection.close(reason)
  }

  /** Closes all connections without waiting for their pending requests. Clients may connect again. */
  endConnections(): void {
    this.#hungProducers.noteDisruption()
    for (const connection of this.#connections) connection.end()
  }

  #accept(connection: Connection, listener: ListenerSettings): void {
    const { host } = connection.remote
    if (!this.#limits.entered(host, listener.name)) return connection.destroy()
    const authenticator = this.#broker.security.admit(connection, listener, {
      versions: request => this.#versions(request),
      onAdmitted: (client, received) => {
        this.#entering.delete(authenticator as SaslAuthenticator)
        const served = this.#serve(connection, client)
        // The credential may have been deleted during the exchange.
        if (served.isRevoked) this.#closeRevokedSoon()
        else served.take(received)
      },
      onClosed: () => {
        this.#entering.delete(authenticator as SaslAuthenticator)
        this.#limits.left(host, listener.name)
      },
    })
    if (authenticator instanceof Client) return void this.#serve(connection, authenticator)
    if (authenticator !== null) return void this.#entering.add(authenticator)
    connection.onClose = () => this.#limits.left(host, listener.name)
    connection.destroy()
  }

  #serve(connection: Connection, client: Client): RequestConnection {
    const counts = this.#broker.metrics.connectionsOf(client.listenerName)
    const isForController = client.listenerName === this.#broker.settings.controlPlaneListener
    counts.opened++
    const served = new RequestConnection(connection, this.#broker, {
      handlers: this.#handlers,
      memory: isForController ? this.#controlMemory : this.#memory,
      responseMemory: this.#responseMemory,
      client,
      onClosed: closed => {
        counts.closed++
        this.#broker.metrics.traffic.producers.noteClosed(client)
        this.#connections.delete(closed)
        this.#limits.left(client.host, client.listenerName)
      },
    })
    this.#connections.add(served)
    return served
  }

  /**
   * Closes the connections whose credentials have been deleted. The timer lets one pass cover many changes, and lets a
   * user who has deleted their own credential get the response first.
   */
  #closeRevokedSoon(): void {
    this.#revocationTimer ??= this.#broker.clock.after(0, () => {
      this.#revocationTimer = null
      for (const connection of this.#connections)
        if (connection.isRevoked)
          connection.close('the credential with which it authenticated has been deleted')
    })
  }

  /** Closes the idlest connection to make room for another broker. */
  #closeIdlest(exceptListener: string): void {
    const clients = [...this.#connections].filter(({ listenerName }) => listenerName !== exceptListener)
    const idlest = clients.reduce<RequestConnection | null>(
      (found, connection) =>
        found !== null && found.lastActiveMs <= connection.lastActiveMs ? found : connection,
      null,
    )
    idlest?.close('the broker has reached max.connections, and another broker needs a connection')
  }

  /** Serves ApiVersions, which clients may send before they authenticate. */
  #versions(request: DecodedRequest | UnsupportedVersionError): Buffer[] {
    if (request instanceof UnsupportedVersionError) return versionsForNewerClient(this.#broker, request)
    const { api, apiVersion, correlationId, body } = request
    return encodeResponse(
      api,
      apiVersion,
      correlationId,
      answerVersions(this.#broker, body as ApiVersionsRequest, apiVersion),
    )
  }

  #closeIdle(): void {
    this.#limits.admitAllWaiting()
    const maxIdleMs = this.#broker.settings.values['connections.max.idle.ms']
    const nowMs = this.#broker.clock.monotonicMs()
    for (const connection of this.#connections) {
      const idleMs = nowMs - connection.lastActiveMs
      if (this.#memory.isShort && connection.isReceiving && idleMs > maxReceivingMs)
        connection.close(
          `it has been sending one request for ${maxReceivingMs / 1000} s, and other connections need the memory`,
        )
      else if (connection.isIdle && maxIdleMs >= 0 && idleMs > maxIdleMs) connection.end()
      else if (connection.isIdle && connection.mayHang && this.#hungProducers.isLikelyAfter(idleMs))
        connection.close(
          'its transaction has stalled after AddOffsetsToTxn, and a new connection wakes librdkafka',
        )
    }
  }

  async stop(): Promise<void> {
    this.#timer?.cancel()
    this.#revocationTimer?.cancel()
    const closing = [...this.#listeners.values()].map(listener => listener.close())
    for (const authenticator of this.#entering) authenticator.close()
    this.endConnections()
    await Promise.all(closing)
  }
}

function cannotListen(error: NodeJS.ErrnoException, listener: ListenerSettings, file: string): Error {
  const unresolved: [string, string] = [
    'names a host that does not resolve',
    `correct listeners in ${file}, or add the name to the DNS or /etc/hosts`,
  ]
  const problems: Record<string, [string, string]> = {
    ENOTFOUND: unresolved,
    EAI_AGAIN: unresolved,
    EADDRINUSE: [
      'is used by another program',
      `check whether this broker is already running; otherwise stop that program, or change the port of listeners in ${file}`,
    ],
    EACCES: ['is a port that this user may not open', `choose a port above 1023 for listeners in ${file}`],
    EADDRNOTAVAIL: [
      'names an address that this machine does not have',
      `in ${file}, name an address of this machine in listeners, or leave the host out; a public address belongs in advertised.listeners`,
    ],
  }
  const known = problems[error.code ?? '']
  if (known === undefined) return error
  return new ConfigError({
    key: 'listeners',
    value: `${listener.name}://${listener.host}:${listener.port}`,
    where: file,
    problem: known[0],
    fix: known[1],
    isTransient: error.code !== 'EACCES',
  })
}
