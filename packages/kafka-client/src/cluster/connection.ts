import type { ConnectionOptions as TlsOptions } from 'node:tls'
import { MalformedBytesError } from '@vivarium/bytes'
import {
  type Api,
  apiVersions,
  decodeResponse,
  type Encodable,
  encodeRequestPieces,
  errorCode,
  type Fields,
  type Infer,
  MissingFieldError,
  metadata,
  produce,
  type Sasl,
  saslAuthenticate,
  saslHandshake,
} from '@vivarium/kafka-protocol'
import { type Clock, type Connection, type Network, receiveInto, type Timer } from '@vivarium/platform'
import { firstCount, nextCount, reportIfBug } from '@vivarium/platform/internal/base'
import { diagnostics } from '../common/diagnostics.ts'
import { ConnectionError, check, KafkaError, RequestTimeoutError, ServerError } from '../common/errors.ts'
import { settlesWithin } from '../common/timeouts.ts'
import { authenticate, mechanismOf, type SaslMechanism } from './authentication.ts'
import type { ClusterOptions } from './cluster-options.ts'
import { Frames } from './frames.ts'
import { connectTls, connectWith } from './machine.ts'

export interface Address {
  host: string
  port: number
}

export interface ConnectionSettings extends Pick<ClusterOptions, 'openSocket' | 'onRequest'> {
  clientId: string
  connectTimeoutMs: number
  maxIdleMs: number
  /** `true` for TLS with Node's defaults. */
  tls?: TlsOptions | true | undefined
  sasl?: Sasl | SaslMechanism | undefined
  network: Network
  clock: Clock
}

const maxResponseBytes = 256 * 1024 * 1024
/**
 * From this version of Produce on, a broker that throttles a client responds immediately and expects the
 * client to pause. Older brokers delay the response instead (KIP-219).
 */
const firstQuietProduce = 6
const longestQuietMs = 60_000
/** Part of a SASL session's lifetime in which its connection is used (KIP-368). */
const usableShare = 0.85

/**
 * The highest request versions that this package uses, unless a caller asks for other versions. Later
 * versions are not used by default, because they identify topics by id (Fetch 13, OffsetCommit 10), batch
 * several groups (OffsetFetch 8, FindCoordinator 4, LeaveGroup 3), or belong to transaction version 2.
 */
const highestVersions: Readonly<Record<string, number>> = {
  Produce: 11,
  Fetch: 12,
  Metadata: 12,
  OffsetCommit: 9,
  OffsetFetch: 7,
  FindCoordinator: 3,
  LeaveGroup: 2,
  DeleteTopics: 5,
  InitProducerId: 5,
  AddPartitionsToTxn: 3,
  AddOffsetsToTxn: 3,
  EndTxn: 3,
  TxnOffsetCommit: 3,
}

/**
 * The features that all brokers of a cluster support, and their levels (KIP-584). The epoch increases with
 * each change.
 */
export interface ClusterFeatures {
  readonly epoch: number
  readonly levels: ReadonlyMap<string, number>
}

/** Lowest and highest version of a request. */
export type VersionRange = readonly [number, number]

interface Waiting {
  apiKey: number
  resolve: (frame: Buffer) => void
  reject: (error: Error) => void
  timer: Timer
}

/** How this client introduces itself to brokers. */
export const software = { clientSoftwareName: 'vivarium', clientSoftwareVersion: '0.8.0' }

/** A connection to a broker. Chooses the newest version of each request that both sides support. */
export class BrokerConnection {
  readonly address: Address
  /** Lowest and highest version of each API key. */
  readonly versions = new Map<number, VersionRange>()
  /** The extensions that were on in the cluster when this connection was opened. */
  features: ClusterFeatures = { epoch: -1, levels: new Map() }
  readonly #connection: Connection
  readonly #clientId: string
  readonly #clock: Clock
  readonly #settings: ConnectionSettings
  #lastUsedMs: number
  readonly #waiting = new Map<number, Waiting>()
  #nextCorrelationId: number
  /** Whether the versions are known and authentication is complete. */
  #isReady = false
  /** Whether the broker has answered any request other than those that open a connection. */
  #hasServed = false
  /** Whether the cluster has gained a feature since this connection learned its versions. */
  #hasOldVersions = false
  /** Whether `send` has written requests that the broker may not have read yet. */
  #hasUnconfirmed = false
  /** Set while the socket's buffer is full. Resolves when it has room again, or the connection is closed. */
  #congestion: ReturnType<typeof Promise.withResolvers<void>> | null = null
  #closed: Error | null = null
  /** The client's quota is exceeded until this time, so the broker serves no request before it (KIP-219). */
  #quietUntilMs = 0
  /** Callbacks that end the waiting of requests. */
  readonly #quiet = new Set<() => void>()
  /**
   * The time after which new requests use a new connection, because the broker closes this connection when
   * its SASL session expires.
   */
  #replaceAfterMs = Number.POSITIVE_INFINITY

  private constructor(address: Address, connection: Connection, settings: ConnectionSettings) {
    const { clientId, clock } = settings
    this.#settings = settings
    this.#lastUsedMs = clock.monotonicMs()
    this.address = address
    this.#connection = connection
    this.#clientId = clientId
    this.#clock = clock
    this.#nextCorrelationId = firstCount(clock, 0)
    const frames = new Frames(maxResponseBytes, frame => this.#take(frame))
    let room = frames.room()
    receiveInto(connection, {
      room: () => {
        room = frames.room()
        return room
      },
      received: byteCount => {
        if (this.versions.size === 0 && isTlsAlert(room.subarray(0, byteCount)))
          return this.#fail(new KafkaError(`${this.#name} expects TLS: give the option \`tls\``))
        try {
          frames.received(byteCount)
        } catch (error) {
          reportIfBug(error)
          const problem = this.versions.size === 0 ? 'is not a Kafka broker' : 'sent an invalid response'
          this.#fail(new ConnectionError(`${this.#name} ${problem}`, error))
        }
      },
    })
    connection.onDrain = () => this.#endCongestion()
    connection.onClose = error => {
      const problem = error === null ? ' closed the connection' : `: ${error.message}`
      this.#fail(new ConnectionError(`${this.#name}${problem}${this.#hint}`, error ?? undefined))
    }
  }

  /**
   * Opens a connection. Aborting `signal` ends the dialling, or closes the connection with the abort reason as
   * the error.
   */
  static async open(
    address: Address,
    settings: ConnectionSettings,
    signal?: AbortSignal,
  ): Promise<BrokerConnection> {
    const sasl = settings.sasl && (await mechanismOf(settings.sasl, settings.clock))
    const broker = new BrokerConnection(address, await connect(address, settings, signal), settings)
    if (signal?.aborted) broker.#fail(signal.reason)
    signal?.addEventListener('abort', () => broker.#fail(signal.reason))
    try {
      await broker.#learnVersions(settings.connectTimeoutMs)
      if (sasl !== undefined) await broker.#authenticate(sasl, settings.connectTimeoutMs)
    } catch (error) {
      broker.close()
      throw error
    }
    broker.#isReady = true
    broker.#tell(true)
    return broker
  }

  get isClosed(): boolean {
    return this.#closed !== null
  }

  /**
   * Whether this connection should be replaced, because it has been idle for too long or its SASL session
   * ends soon.
   */
  get isOutdated(): boolean {
    const limitMs = Math.min(this.#replaceAfterMs, this.#lastUsedMs + this.#settings.maxIdleMs)
    return this.#waiting.size === 0 && this.#clock.monotonicMs() > limitMs
  }

  /**
   * The time since the last request was sent, or 0 while a request is in flight.
   * @internal
   */
  get idleMs(): number {
    return this.#waiting.size > 0 ? 0 : this.#clock.monotonicMs() - this.#lastUsedMs
  }

  /**
   * How long the next request is held back, because the client has exceeded its quota.
   * @internal
   */
  get throttledForMs(): number {
    return this.#quietUntilMs === 0 ? 0 : Math.max(0, this.#quietUntilMs - this.#clock.monotonicMs())
  }

  /**
   * Call this when the cluster has gained a feature, because the broker may have more versions now. A request
   * that asks for one of them then fails with a retriable error, and its retry gets a new connection.
   * @internal
   */
  doubtVersions(): void {
    this.#hasOldVersions = true
  }

  /** The newest version that both sides support, or null. */
  versionOf(
    api: { key: number; name: string; versions: VersionRange },
    wanted: VersionRange = [0, highestVersions[api.name] ?? 99],
  ): number | null {
    const theirs = this.versions.get(api.key)
    if (theirs === undefined) return null
    const highest = Math.min(api.versions[1], theirs[1], wanted[1])
    return highest < Math.max(api.versions[0], theirs[0], wanted[0]) ? null : highest
  }

  request<Q extends Fields, R extends Fields>(
    api: Api<Q, R>,
    body: Encodable<Infer<Q>>,
    timeoutMs: number,
    versions?: VersionRange,
  ): Promise<Infer<R>> {
    const { request } = diagnostics
    if (!request.hasSubscribers) return this.#request(api, body, timeoutMs, versions)
    const trace = { clientId: this.#clientId, broker: this.#name, api: api.name }
    return request.tracePromise(() => this.#request(api, body, timeoutMs, versions), trace)
  }

  async #request<Q extends Fields, R extends Fields>(
    api: Api<Q, R>,
    body: Encodable<Infer<Q>>,
    timeoutMs: number,
    versions?: VersionRange,
  ): Promise<Infer<R>> {
    const version = this.versionOf(api, versions)
    if (
      this.#hasOldVersions &&
      (version === null || version < Math.min(api.versions[1], versions?.[1] ?? 0))
    ) {
      this.#replaceAfterMs = Number.NEGATIVE_INFINITY
      throw new ConnectionError(`the connection to ${this.#name} is older than the cluster's features`)
    }
    if (version === null) throw this.#lacks(api)
    if (this.#quietUntilMs > 0) await this.#keepQuiet()
    try {
      const frame = await this.#exchange(api, version, body, timeoutMs)
      if (api.key !== saslHandshake.key && api.key !== saslAuthenticate.key) this.#hasServed = true
      const answer = decodeResponse(api, version, frame).body
      this.#obey(answer)
      return answer
    } catch (error) {
      if (error instanceof MissingFieldError) throw this.#lacks(api, `${error.field} of `)
      if (!(error instanceof MalformedBytesError)) throw error
      throw new ConnectionError(`${this.#name} sent a malformed ${api.name} response`, error)
    }
  }

  /** Waits until the broker serves requests again, or the connection is closed. */
  async #keepQuiet(): Promise<void> {
    const leftMs = this.#quietUntilMs - this.#clock.monotonicMs()
    if (leftMs <= 0 || this.#closed !== null) return
    await new Promise<void>(resolve => {
      const end = () => {
        timer.cancel()
        this.#quiet.delete(end)
        resolve()
      }
      const timer = this.#clock.after(leftMs, end)
      this.#quiet.add(end)
    })
  }

  /**
   * Applies quota throttling: sends no requests for the throttle time in the response. Does nothing for older
   * brokers, which throttle by delaying the response.
   */
  #obey(answer: { throttleTimeMs?: number }): void {
    const { throttleTimeMs = 0 } = answer
    if (throttleTimeMs <= 0 || (this.versions.get(produce.key)?.[1] ?? 0) < firstQuietProduce) return
    this.#quietUntilMs = this.#clock.monotonicMs() + Math.min(throttleTimeMs, longestQuietMs)
  }

  /** Sends a request that the broker does not answer (Produce with acks=0). */
  send<Q extends Fields, R extends Fields>(api: Api<Q, R>, body: Encodable<Infer<Q>>): void {
    if (this.#closed !== null) throw this.#closed
    const version = this.versionOf(api)
    if (version === null) throw this.#lacks(api)
    const header = { correlationId: this.#takeCorrelationId(), clientId: this.#clientId }
    this.#write(encodeRequestPieces(api, version, header, body))
    this.#hasUnconfirmed = true
  }

  /**
   * Whether further requests would pile up in memory, because the broker has not read the earlier ones.
   * @internal
   */
  get isCongested(): boolean {
    return this.#congestion !== null
  }

  /**
   * Waits until the congestion ends. After a timeout the connection stays open, so that the broker can still read
   * the earlier requests.
   * @internal
   */
  async drained(timeoutMs: number): Promise<void> {
    if (this.#congestion !== null && !(await settlesWithin(this.#clock, this.#congestion.promise, timeoutMs)))
      throw new ConnectionError(`${this.#name} has not read its requests within ${timeoutMs} ms`)
    if (this.#closed !== null) throw this.#closed
  }

  /**
   * Whether closing this connection could lose requests of `send`, and nobody waits for them yet.
   * @internal
   */
  get hasUnconfirmed(): boolean {
    return this.#hasUnconfirmed && this.#closed === null
  }

  /**
   * Waits until the broker has read the requests of `send`. A broker serves a connection's requests in order,
   * so its answer to any later request proves that.
   * @internal
   */
  async confirm(timeoutMs: number): Promise<void> {
    this.#hasUnconfirmed = false
    await this.request(metadata, { topics: [], allowAutoTopicCreation: false }, timeoutMs)
  }

  #takeCorrelationId(): number {
    const correlationId = this.#nextCorrelationId
    this.#nextCorrelationId = nextCount(correlationId)
    return correlationId
  }

  #lacks({ name }: { name: string }, part = ''): ServerError {
    const detail = `${this.#name} does not support ${part}${name}`
    return new ServerError(errorCode.UNSUPPORTED_VERSION, name, detail)
  }

  close(): void {
    this.#fail(new ConnectionError(`the connection to ${this.#name} was closed by this client`))
  }

  #tell(isOpen: boolean, error?: Error): void {
    const { connection } = diagnostics
    if (connection.hasSubscribers)
      connection.publish({ clientId: this.#clientId, broker: this.#name, isOpen, ...(error && { error }) })
  }

  /** The likely reason why a broker closes a connection without an answer. */
  get #hint(): string {
    if (this.#hasServed || this.#waiting.size === 0) return ''
    const { tls, sasl } = this.#settings
    if (this.versions.size === 0)
      return ` before it answered${tls === undefined ? '; it may expect TLS (option `tls`)' : ''}`
    // Do not suggest SASL if a Produce request was in flight. Produce is never a client's first request, so
    // the brokers have already served this client without authentication.
    const mayNeedSasl =
      sasl === undefined && this.#waiting.values().every(({ apiKey }) => apiKey !== produce.key)
    return mayNeedSasl ? ' after the first request; it may expect authentication (option `sasl`)' : ''
  }

  get #name(): string {
    return `${this.address.host}:${this.address.port}`
  }

  async #learnVersions(timeoutMs: number): Promise<void> {
    const frame = await this.#exchange(apiVersions, 3, software, timeoutMs)
    // A broker that does not support this version of ApiVersions answers in version 0 (KIP-511).
    const isOldest = frame.readInt16BE(4) === errorCode.UNSUPPORTED_VERSION
    const answer = isOldest
      ? decodeResponse(apiVersions, 0, await this.#exchange(apiVersions, 0, {}, timeoutMs)).body
      : decodeResponse(apiVersions, 3, frame).body
    for (const { apiKey, minVersion, maxVersion } of answer.apiKeys)
      this.versions.set(apiKey, [minVersion, maxVersion])
    const levels = answer.finalizedFeatures.map(
      ({ name, maxVersionLevel }) => [name, maxVersionLevel] as const,
    )
    this.features = { epoch: answer.finalizedFeaturesEpoch, levels: new Map(levels) }
  }

  async #authenticate(sasl: SaslMechanism, timeoutMs: number): Promise<void> {
    const offer = await this.request(saslHandshake, { mechanism: sasl.mechanism }, timeoutMs)
    check(offer.errorCode, `SASL handshake with ${this.#name}`, `it offers ${offer.mechanisms.join(', ')}`)
    const credentials = this.#settings.sasl!
    const user = 'username' in credentials ? ` as ${credentials.username}` : ''
    const exchange = async (message: Buffer) => {
      const reply = await this.request(saslAuthenticate, { authBytes: message }, timeoutMs)
      check(reply.errorCode, `authentication at ${this.#name}${user}`, reply.errorMessage)
      if (reply.sessionLifetimeMs > 0)
        this.#replaceAfterMs = this.#clock.monotonicMs() + reply.sessionLifetimeMs * usableShare
      return reply.authBytes
    }
    await authenticate(sasl, exchange, this.address)
  }

  #exchange<Q extends Fields, R extends Fields>(
    api: Api<Q, R>,
    version: number,
    body: Encodable<Infer<Q>>,
    timeoutMs: number,
  ): Promise<Buffer> {
    if (this.#closed !== null) return Promise.reject(this.#closed)
    const correlationId = this.#takeCorrelationId()
    const pieces = encodeRequestPieces(api, version, { correlationId, clientId: this.#clientId }, body)
    const response = new Promise<Buffer>((resolve, reject) => {
      const expire = () => {
        // A broker that throttles this client leaves the requests unread that were already on their way.
        const leftMs = this.#quietUntilMs + timeoutMs - this.#clock.monotonicMs()
        if (this.#quietUntilMs > 0 && leftMs > 0) waiting.timer = this.#clock.after(leftMs, expire)
        else
          this.#fail(
            new RequestTimeoutError(`${this.#name} did not answer ${api.name} within ${timeoutMs} ms`),
          )
      }
      const waiting = { apiKey: api.key, resolve, reject, timer: this.#clock.after(timeoutMs, expire) }
      this.#waiting.set(correlationId, waiting)
      this.#write(pieces)
    })
    const { onRequest } = this.#settings
    if (onRequest === undefined) return response
    const responseBytes = response.then(({ length }) => length)
    // The caller of the request gets the error.
    responseBytes.catch(() => {})
    onRequest({
      broker: this.#name,
      api: api.name,
      apiKey: api.key,
      apiVersion: version,
      correlationId,
      responseBytes,
    })
    return response
  }

  #write(pieces: readonly Buffer[]): void {
    this.#lastUsedMs = this.#clock.monotonicMs()
    let hasRoom = true
    if (pieces.length === 1) hasRoom = this.#connection.writeNow(pieces[0]!)
    else for (const piece of pieces) hasRoom = this.#connection.write(piece)
    if (!hasRoom && this.#connection.pendingBytes > 0) this.#congestion ??= Promise.withResolvers()
  }

  #endCongestion(): void {
    this.#congestion?.resolve()
    this.#congestion = null
  }

  #take(frame: Buffer): void {
    const waiting = frame.length < 6 ? undefined : this.#waiting.get(frame.readInt32BE(0))
    if (waiting === undefined) {
      this.#fail(new ConnectionError(`${this.#name} answered a request that was not sent`))
      return
    }
    this.#waiting.delete(frame.readInt32BE(0))
    waiting.timer.cancel()
    waiting.resolve(frame)
  }

  #fail(error: Error): void {
    if (this.#closed !== null) return
    this.#closed = error
    this.#connection.destroy()
    if (this.#isReady) this.#tell(false, error)
    for (const { reject, timer } of this.#waiting.values()) {
      timer.cancel()
      reject(error)
    }
    this.#waiting.clear()
    for (const end of this.#quiet) end()
    this.#endCongestion()
  }
}

async function connect(
  address: Address,
  settings: ConnectionSettings,
  signal?: AbortSignal,
): Promise<Connection> {
  const { network, tls, openSocket, connectTimeoutMs: timeoutMs } = settings
  if (openSocket !== undefined) return connectWith(openSocket, address, timeoutMs)
  if (tls !== undefined) return connectTls(address, tls, timeoutMs, signal)
  try {
    return await network.connect(address, { timeoutMs, signal })
  } catch (error) {
    throw new ConnectionError(`${address.host}:${address.port}: ${(error as Error).message}`, error)
  }
}

/**
 * Whether the bytes start a TLS alert, which is how a server that expects TLS responds to plaintext. The
 * first byte of an alert is 21, and the second byte is the protocol's major version.
 */
function isTlsAlert(bytes: Buffer): boolean {
  return bytes[0] === 21 && bytes[1] === 3
}
