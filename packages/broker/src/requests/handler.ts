import type { Api, Encodable, Infer } from '@vivarium/kafka-protocol'
import type { Broker } from '../broker.ts'
import type { Client } from '../security/client.ts'
import type { Permission } from './permissions.ts'
import type { ResponseMemory } from './response-memory.ts'
import type { Extension, Supported } from './versions.ts'

/** The request's header, and the client that sent it. */
export interface RequestContext {
  readonly apiVersion: number
  readonly correlationId: number
  /** Empty if the client gave none. */
  readonly clientId: string
  readonly listenerName: string
  readonly clientHost: string
  /** The sender of the request. */
  readonly client: Client
  /** Size of the request. */
  readonly sizeBytes: number
  /** Mutes the connection for a time, because the client has exceeded a quota. */
  readonly mute: (ms: number) => void
  /** Backpressure: while true, further requests of this connection stay in its socket. */
  readonly holdBack: (isHeldBack: boolean) => void
  /**
   * If the cluster's features have changed since this connection was opened, closes the connection once its
   * pending requests are answered. Clients fetch the features only when they connect, so the client must
   * reconnect to learn of the change.
   */
  readonly reconnect: () => void
  /**
   * Closes the connection once its pending requests are answered, so that the client tries another broker.
   * The broker always sets this field. It is optional only for programs that build their own contexts.
   */
  readonly disconnect?: () => void
  /** Calls `listener` when the connection closes. Returns a function that unregisters it. */
  readonly onClosed: (listener: () => void) => () => void
  /** Memory for large parts of the response. */
  readonly memory: ResponseMemory
  /**
   * How long the request has waited for new records, or for followers. null unless its handler measures that.
   */
  waitedMs: number | null
}

export interface Service extends Supported {
  /** Returns the response; null if the client expects none (Produce with acks=0). */
  handle(request: unknown, context: RequestContext, broker: Broker): unknown
}

interface Permitted {
  readonly permission: Permission
}

/** A request that this broker supports, the permissions that it needs, and the function that serves it. */
export type Handler = Service & Permitted

/** A deferred response. A connection's responses are sent in request order. */
export interface Reply<R = unknown> {
  /**
   * Releases the buffer in which the request was received. `isReusable` says whether the buffer may be
   * overwritten.
   */
  release(isReusable: boolean): void
  /** Sends the response; null if the client expects none. */
  send(response: R | null): void
  /** Closes the connection instead of answering. */
  close(reason: string): void
}

/**
 * The handler for a request that is served while earlier requests on the same connection still wait for their
 * responses. `begin` must call `release` once, and either `send` or `close` once.
 */
export interface PipelinedService extends Supported {
  begin(request: unknown, context: RequestContext, broker: Broker, reply: Reply): void
}

export type PipelinedHandler = PipelinedService & Permitted

type ResponseOf<A extends Api> = Encodable<Infer<A['response']>>

/** Declares the supported versions of a request, and the function that serves it. */
export function handler<A extends Api>(
  api: A,
  versions: readonly [number, number],
  handle: (
    request: Infer<A['request']>,
    context: RequestContext,
    broker: Broker,
  ) => ResponseOf<A> | null | Promise<ResponseOf<A> | null>,
  extension?: Extension,
): Service {
  return { api, versions, extension, handle: handle as Service['handle'] }
}

/** Like `handler`, for a pipelined request. */
export function pipelinedHandler<A extends Api>(
  api: A,
  versions: readonly [number, number],
  begin: (
    request: Infer<A['request']>,
    context: RequestContext,
    broker: Broker,
    reply: Reply<ResponseOf<A>>,
  ) => void,
  extension?: Extension,
): PipelinedService {
  return { api, versions, extension, begin: begin as PipelinedService['begin'] }
}
