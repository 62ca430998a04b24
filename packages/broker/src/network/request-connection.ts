import {
  apiVersions,
  type DecodedRequest,
  decodeRequest,
  encodeResponse,
  errorCode,
  MessageWriter,
  saslAuthenticate,
  saslHandshake,
  UnsupportedVersionError,
  writeResponse,
} from '@vivarium/kafka-protocol'
import { deferLargeMetadata } from '@vivarium/kafka-protocol/internal'
import { type Connection, Fifo, type Log, receiveInto } from '@vivarium/platform'
import { reportIfBug, Share } from '@vivarium/platform/internal/base'
import type { Broker } from '../broker.ts'
import { FrameReceiver } from '../cluster/frame-receiver.ts'
import type { Block, BlockPool } from '../requests/block-pool.ts'
import type { Handler, PipelinedHandler } from '../requests/handler.ts'
import { BrokerIsolatedError } from '../requests/isolated-handlers.ts'
import { CloseConnection } from '../requests/late-requests.ts'
import { isBetweenBrokers } from '../requests/permissions.ts'
import { ResponseMemory, type ResponseParts } from '../requests/response-memory.ts'
import { type Capabilities, versionsToTell } from '../requests/versions.ts'
import { isUrgent, repeatableKeys, type Workload, workloadOf } from '../requests/workload.ts'
import type { Client } from '../security/client.ts'
import { DueResponse, type ServedRequest } from './due-response.ts'
import { mayHangAfter } from './hung-producers.ts'
import { apiKeyOf, type Frame, isProduce } from './request-frame.ts'
import { ResponseSender } from './response-sender.ts'

/** Size of waiting requests above which the socket is no longer read. */
const maxQueuedBytes = 1024 * 1024

/** Size of responses that the client has not read yet, above which no more of its requests are served. */
const maxUnsentBytes = 1024 * 1024

/** The default `request.timeout.ms` of Kafka's clients. A broker is not told the real value. */
const clientTimeoutMs = 30_000

/** Limit of in-flight requests. Kafka's producers send up to five without waiting for responses. */
const maxDueResponses = 100

/** Requests that a client may send after its SASL session has expired. */
const mayRenewLogin: ReadonlySet<number> = new Set([apiVersions.key, saslHandshake.key, saslAuthenticate.key])

/**
 * A client's connection. Consecutive Produce requests are pipelined: they do not wait for each other's writes
 * and replication. Any other request is served alone: it waits until all earlier requests are answered, so
 * that it sees their effects, and later requests wait for it. Responses are sent in the order of the
 * requests. Waiting requests are queued here, and in the client's socket when the queue is full.
 *
 * Both a request and a delayed response wait for the connection's share of a turn. So an event that completes
 * thousands of requests, such as the end of a rebalance, spreads its responses over several turns.
 */
export class RequestConnection {
  readonly #connection: Connection
  readonly #broker: Broker
  readonly #handlers: ReadonlyMap<number, Handler | PipelinedHandler>
  readonly #client: Client
  readonly #log: Log
  readonly #memory: BlockPool
  readonly #responseMemory: ResponseMemory
  readonly #sender: ResponseSender
  readonly #receiver: FrameReceiver
  readonly #workload: Workload
  readonly #share = new Share(() => this.#turnCame())
  /** Continues the response that waits for the connection's share. */
  #onTurn: (() => void) | null = null
  /** Serves the request again whose response had no room. */
  #repeat: (() => void) | null = null
  readonly #queue = new Fifo<Frame>()
  #queuedBytes = 0
  readonly #due = new Fifo<DueResponse>()
  #isServing = false
  #isSendScheduled = false
  #isQueueFull = false
  #isMemoryShort = false
  #isHeldBack = false
  #isPaused = false
  #isClosed = false
  #isEnding = false
  readonly #closeListeners = new Set<() => void>()
  #mutedUntilMs = 0
  /** Number of changes to the cluster's features before this connection, which the client can know. */
  readonly #knownFeatures: number
  /** Time of the last request or response, for the idle timeout. */
  lastActiveMs: number
  /** Whether the client is in the part of a transaction in which librdkafka can hang (`hung-producers.ts`). */
  mayHang = false
  readonly readTimeoutMs: number = clientTimeoutMs

  constructor(
    connection: Connection,
    broker: Broker,
    options: {
      handlers: ReadonlyMap<number, Handler | PipelinedHandler>
      memory: BlockPool
      responseMemory: BlockPool
      client: Client
      onClosed: (connection: RequestConnection) => void
    },
  ) {
    this.#connection = connection
    this.#broker = broker
    this.#handlers = options.handlers
    this.#memory = options.memory
    this.#workload = workloadOf(broker)
    this.#responseMemory = new ResponseMemory(options.responseMemory, this.#workload.unsent, connection)
    this.#sender = new ResponseSender(connection, this.#responseMemory, this.#workload.unsent, this)
    this.#client = options.client
    this.#log = broker.log.named('kafka.network.Processor')
    this.lastActiveMs = broker.clock.monotonicMs()
    this.#knownFeatures = broker.features.changes
    this.#receiver = new FrameReceiver(options.memory, {
      maxFrameBytes: broker.settings.values['socket.request.max.bytes']!,
      onFrame: (block, start, end) => this.#receive(block, start, end),
      onWaiting: isWaiting => {
        this.#isMemoryShort = isWaiting
        this.#pauseOrResume()
      },
      onMalformed: problem => this.close(problem),
    })
    receiveInto(connection, this.#receiver)
    connection.onDrain = () => this.#serveQueued()
    connection.onClose = () => {
      this.#isClosed = true
      this.#receiver.close()
      this.#workload.unsent.forget(connection)
      for (const { block } of this.#queue.takeAll()) this.#memory.release(block)
      options.onClosed(this)
      for (const listener of [...this.#closeListeners]) listener()
    }
  }

  /** Takes bytes that arrived while the client was being authenticated. */
  take(bytes: Buffer): void {
    for (let at = 0; at < bytes.length && !this.#isClosed; ) {
      const count = bytes.copy(this.#receiver.room(), 0, at)
      at += count
      this.#receiver.received(count)
    }
  }

  get remoteHost(): string {
    return this.#connection.remote.host
  }

  get listenerName(): string {
    return this.#client.listenerName
  }

  /** Whether the credential with which the client has logged in no longer exists. */
  get isRevoked(): boolean {
    return this.#broker.security.isRevoked(this.#client, this.#responseMemory.isForPeer)
  }

  get isIdle(): boolean {
    return !this.#isServing && this.#repeat === null && this.#due.length === 0
  }

  /** Whether an incomplete request occupies memory. */
  get isReceiving(): boolean {
    return this.#receiver.holdsMemory
  }

  #receive(block: Block, start: number, end: number): void {
    if (this.#isClosed) return
    const nowMs = this.#broker.clock.monotonicMs()
    this.lastActiveMs = nowMs
    const frame = { receivedMs: nowMs, block, start, end }
    if (this.#queue.length === 0 && this.#canServe(frame, nowMs)) return this.#serve(frame, nowMs)
    frame.block.users++
    this.#queue.push(frame)
    this.#queuedBytes += frame.end - frame.start
    if (this.#queuedBytes > maxQueuedBytes) this.#isQueueFull = true
    this.#pauseOrResume()
  }

  /** If only the budgets are in the way, arranges that the queue is served when they allow it. */
  #canServe(frame: Frame, nowMs: number): boolean {
    if (this.#mutedUntilMs !== 0 || this.#isServing || this.#repeat !== null) return false
    const { pendingBytes } = this.#connection
    if (pendingBytes > maxUnsentBytes) return false
    if (this.#due.length >= (isProduce(frame) ? maxDueResponses : 1)) return false
    if (!this.#responseMemory.hasRoomFor(pendingBytes)) {
      this.#responseMemory.whenRoom(this.#awaitTurn)
      return false
    }
    const { shares } = this.#workload
    if (shares.hasTime(this.#share, nowMs) || this.#hasPriority(apiKeyOf(frame))) return true
    this.#awaitTurn()
    return false
  }

  #hasPriority(apiKey: number): boolean {
    return isUrgent(apiKey, this.#client, this.#broker) && this.#workload.shares.grantsPriority(this.#share)
  }

  readonly #awaitTurn = (): void => this.#workload.shares.wait(this.#share)

  #turnCame(): void {
    const onTurn = this.#onTurn
    this.#onTurn = null
    if (onTurn !== null) return onTurn()
    if (this.#repeat !== null) this.#repeatIfRoom(this.#repeat)
    this.#serveQueued()
  }

  #repeatIfRoom(repeat: () => void): void {
    if (this.#isClosed) return
    if (!this.#workload.unsent.hasRoomFor(this.#connection))
      return void this.#responseMemory.whenRoom(this.#awaitTurn)
    this.#repeat = null
    repeat()
  }

  readonly #reconnect = (): void => {
    if (this.#broker.features.changes > this.#knownFeatures) this.#isEnding = true
  }

  readonly #disconnect = (): void => {
    this.#isEnding = true
  }

  readonly #onClosed = (listener: () => void): (() => void) => {
    this.#closeListeners.add(listener)
    return () => this.#closeListeners.delete(listener)
  }

  readonly #holdBack = (isHeldBack: boolean): void => {
    this.#isHeldBack = isHeldBack
    this.#pauseOrResume()
  }

  readonly #mute = (ms: number): void => {
    if (ms === 0) return
    const { clock } = this.#broker
    const untilMs = clock.monotonicMs() + ms
    if (untilMs <= this.#mutedUntilMs) return
    this.#mutedUntilMs = untilMs
    clock.after(ms, () => {
      if (this.#mutedUntilMs !== untilMs) return
      this.#mutedUntilMs = 0
      this.#serveQueued()
    })
  }

  /** Serves queued requests until one of them has to wait. */
  #serveQueued(): void {
    for (let next = this.#queue.peek(); next !== undefined && !this.#isClosed; next = this.#queue.peek()) {
      const nowMs = this.#broker.clock.monotonicMs()
      if (!this.#canServe(next, nowMs)) break
      this.#queue.shift()
      this.#queuedBytes -= next.end - next.start
      this.#serve(next, nowMs)
      this.#memory.release(next.block)
    }
    if (this.#queuedBytes <= maxQueuedBytes / 2) this.#isQueueFull = false
    this.#pauseOrResume()
  }

  #pauseOrResume(): void {
    // A producer with acks=0 may close its connection right after its last request. The end of the stream
    // must stay unread while that request waits for a turn, or the request would be dropped.
    const awaitsTurn = this.#share.isWaiting && this.#queue.length > 0
    const mustPause = this.#isQueueFull || this.#isMemoryShort || this.#isHeldBack || awaitsTurn
    if (mustPause === this.#isPaused || this.#isClosed) return
    this.#isPaused = mustPause
    if (mustPause) this.#connection.pause()
    else this.#connection.resume()
  }

  #serve(frame: Frame, nowMs: number): void {
    const { receivedMs, block, start, end } = frame
    const received = block.bytes.subarray(start, end)
    let request: DecodedRequest
    try {
      // Handlers other than Produce may keep parts of the request, so they get a copy. Copying is cheap,
      // because those requests are small.
      const bytes = isProduce(frame) ? received : Buffer.from(received)
      request = deferLargeMetadata(bytes) ?? decodeRequest(bytes)
    } catch (error) {
      reportIfBug(error)
      return this.#refuse(error as Error)
    }
    const { api, apiVersion, correlationId, clientId } = request
    const handler = this.#handlers.get(api.key)
    if (handler === undefined || apiVersion < handler.versions[0] || apiVersion > handler.versions[1]) {
      return this.#refuse(new UnsupportedVersionError(api.key, apiVersion, correlationId))
    }
    if (this.#client.login?.isExpired === true && !mayRenewLogin.has(api.key))
      return this.close('its SASL session has expired, and it sent a request instead of re-authenticating')
    this.mayHang = mayHangAfter(request, this.mayHang)
    if (isBetweenBrokers(handler.permission))
      this.#responseMemory.isForPeer ||= this.#client.sees('ClusterAction', 'Cluster')
    const context = {
      apiVersion,
      correlationId,
      clientId: clientId ?? '',
      listenerName: this.#client.listenerName,
      clientHost: this.remoteHost,
      client: this.#client,
      sizeBytes: end - start,
      mute: this.#mute,
      holdBack: this.#holdBack,
      reconnect: this.#reconnect,
      disconnect: this.#disconnect,
      onClosed: this.#onClosed,
      memory: this.#responseMemory,
      waitedMs: null,
      times: this.#broker.metrics.requests.of(api, request.body),
      receivedMs,
      servedMs: nowMs,
    }
    this.#dispatch(handler, request, context, block)
  }

  #dispatch(
    handler: Handler | PipelinedHandler,
    request: DecodedRequest,
    context: ServedRequest,
    block: Block,
  ): void {
    try {
      if ('begin' in handler) this.#begin(handler, request, context, block)
      else this.#handle(handler, request, context, () => this.#dispatch(handler, request, context, block))
    } catch (error) {
      this.#failed(error as Error, handler.api.name)
    }
  }

  #begin(handler: PipelinedHandler, request: DecodedRequest, context: ServedRequest, block: Block): void {
    const due = new DueResponse(handler, context, block, this.#memory, this)
    this.#due.push(due)
    handler.begin(request.body, context, this.#broker, due)
  }

  #handle(handler: Handler, request: DecodedRequest, context: ServedRequest, repeat: () => void): void {
    const result = handler.handle(request.body, context, this.#broker)
    if (!(result instanceof Promise)) return void this.#answer(handler, context, result, repeat)
    void this.#answerLater(handler, context, result, repeat)
  }

  async #answerLater(
    handler: Handler,
    request: ServedRequest,
    result: Promise<unknown>,
    repeat: () => void,
  ): Promise<void> {
    this.#isServing = true
    try {
      const response = await result
      if (this.#mustDelayAnswer(handler)) {
        await new Promise<void>(resolve => {
          this.#onTurn = resolve
          this.#awaitTurn()
        })
      }
      await this.#answer(handler, request, response, repeat)
    } catch (error) {
      this.#responseMemory.finish()?.release()
      this.#failed(error as Error, handler.api.name)
    }
    this.#isServing = false
    this.#serveQueued()
    this.#endIfDone()
  }

  #mustDelayAnswer({ api }: Handler): boolean {
    return !this.#workload.shares.hasTime(this.#share) && !isUrgent(api.key, this.#client, this.#broker)
  }

  /**
   * Sends the responses that are ready, up to the first response that is still pending. Requests often
   * complete together, because the log wrote their batches together. Their responses are then sent in one
   * write.
   */
  sendDue(): void {
    if (this.#isSendScheduled) return
    this.#isSendScheduled = true
    queueMicrotask(() => {
      this.#isSendScheduled = false
      const writer = new MessageWriter(512)
      const nowMs = this.#broker.clock.monotonicMs()
      for (let due = this.#due.peek(); due?.response !== undefined; due = this.#due.peek()) {
        this.#due.shift()
        if (!this.#encode(writer, due.handler, due.request, due.response)) return
        countAnswer(due.request, nowMs)
      }
      this.#write(writer, null, nowMs)
      if (this.#queue.length > 0) this.#serveQueued()
    })
  }

  /** Returns a promise if the records of the response are still in files. */
  #answer(
    handler: Handler,
    request: ServedRequest,
    response: unknown,
    repeat: () => void,
  ): Promise<void> | undefined {
    const parts = this.#responseMemory.finish()
    const writer = new MessageWriter(512)
    const nowMs = this.#broker.clock.monotonicMs()
    const isEncoded = this.#encode(writer, handler, request, response)
    if (
      isEncoded &&
      !this.#responseMemory.hasRoomFor(writer.totalLength) &&
      repeatableKeys.has(handler.api.key)
    ) {
      parts?.release()
      this.#repeat = repeat
      return void this.#responseMemory.whenRoom(this.#awaitTurn)
    }
    countAnswer(request, nowMs)
    if (isEncoded && !this.#isClosed && parts !== null && parts.stored.size > 0) {
      this.lastActiveMs = nowMs
      return this.#sender.sendStored(writer, parts, this.#broker.clock)
    }
    if (isEncoded) this.#write(writer, parts, nowMs)
    else parts?.release()
    return undefined
  }

  /** Returns false if the response is invalid. The connection is closed then. */
  #encode(
    writer: MessageWriter,
    { api }: Handler | PipelinedHandler,
    { apiVersion, correlationId }: ServedRequest,
    response: unknown,
  ): boolean {
    try {
      if (response !== null) writeResponse(writer, api, apiVersion, correlationId, response as never)
      return true
    } catch (error) {
      this.#failed(error as Error, api.name)
      return false
    }
  }

  /** Releases `parts` as soon as nothing refers to them any more. */
  #write(writer: MessageWriter, parts: ResponseParts | null, nowMs: number): void {
    if (writer.length === 0 || this.#isClosed) return parts?.release()
    this.lastActiveMs = nowMs
    this.#sender.send(writer, parts)
    this.#endIfDone()
  }

  evict(reason: string): void {
    this.close(reason)
    // The connection may have been ended already, and only be waiting for the client to read.
    this.#connection.destroy()
  }

  /**
   * Handles a request that cannot be served by closing the connection. The exception is an ApiVersions
   * request with an unknown version: it is answered with the supported versions, so that a newer client can
   * choose one (KIP-511).
   */
  #refuse(error: Error): void {
    if (
      error instanceof UnsupportedVersionError &&
      error.apiKey === apiVersions.key &&
      error.apiVersion >= 0
    ) {
      for (const piece of versionsForNewerClient(this.#broker, error)) this.#connection.write(piece)
      return
    }
    this.close(error.message)
  }

  #failed(error: Error, apiName: string): void {
    if (error instanceof BrokerIsolatedError) return this.end()
    if (!(error instanceof CloseConnection))
      this.#broker.log
        .named('kafka.server.KafkaApis')
        .error(`Unexpected error handling request ${apiName}`, error)
    this.close(`${apiName} failed: ${error.message}`)
  }

  close(reason: string): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#log.warn(
      `Closing the connection of ${this.#connection.remote.host}:${this.#connection.remote.port}: ${reason}`,
    )
    this.#connection.end()
    this.#connection.destroy()
  }

  #endIfDone(): void {
    if (this.#isEnding && this.isIdle && this.#queue.length === 0) this.end()
  }

  /** Closes the connection without a log entry, because there was no error. */
  end(): void {
    this.#isClosed = true
    this.#connection.end()
  }
}

/** The response to an unknown version of ApiVersions. */
export function versionsForNewerClient(
  abilities: Capabilities,
  { correlationId }: UnsupportedVersionError,
): Buffer[] {
  const apiKeys = versionsToTell(abilities)
  return encodeResponse(apiVersions, 0, correlationId, { errorCode: errorCode.UNSUPPORTED_VERSION, apiKeys })
}

function countAnswer(
  { apiVersion, times, receivedMs, servedMs, waitedMs }: ServedRequest,
  nowMs: number,
): void {
  times.answered(apiVersion, servedMs - receivedMs, waitedMs, nowMs - receivedMs, nowMs)
}
