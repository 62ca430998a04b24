import { setTimeout as delay } from 'node:timers/promises'
import { Cluster, type ClusterOptions, KafkaError } from '@vivarium/kafka-client'
import { Emitter } from '../common/emitter.ts'
import { RetryPolicy } from '../common/retry.ts'
import type { Logger, RetryOptions } from '../types/client.ts'
import { adminEvents, consumerEvents, producerEvents } from '../types/constants.ts'
import {
  KafkaJSConnectionError,
  KafkaJSError,
  KafkaJSNonRetriableError,
  KafkaJSNumberOfRetriesExceeded,
  KafkaJSProtocolError,
} from '../types/errors.ts'
import { clusterOptionsOf } from './cluster-options.ts'
import type { Context } from './context.ts'
import { translate } from './translate-errors.ts'

const events = { Admin: adminEvents, Producer: producerEvents, Consumer: consumerEvents }
/**
 * The minimum retry time, which applies even if the application has disabled retries. The client must still
 * retry briefly to wait for leader elections and for new topics.
 */
const minRetryForMs = 5_000

/**
 * Maps each producer and consumer to its connection. The hooks for tracing agents in `tools/release/kafkajs/`
 * use this map.
 */
export const connections = new WeakMap<object, Connection>()

/**
 * Holds the `Cluster` of one producer, consumer or admin client. The `Cluster` is opened on first use, and is
 * reopened if the client is used again after `close`.
 */
export class Connection {
  readonly context: Context
  readonly logger: Logger
  readonly emitter: Emitter
  readonly retry: RetryPolicy
  /**
   * How long the client retries a request; undefined if the application has not set `retry`, in which case
   * the client's longer defaults apply.
   */
  readonly retryForMs: number | undefined
  /** Null until the connection is open. */
  cluster: Cluster | null = null
  readonly #metadataMaxAgeMs: number
  #opening: { cluster: Promise<Cluster>; cancel: AbortController } | null = null

  constructor(
    context: Context,
    kind: keyof typeof events,
    options: { retry?: RetryOptions; metadataMaxAge?: number },
  ) {
    const { restartOnFailure: _, ...retry } = { ...context.config.retry, ...options.retry }
    this.context = context
    this.logger = context.logger.namespace(kind)
    this.emitter = new Emitter(kind.toLowerCase(), events[kind], this.logger)
    this.retry = new RetryPolicy(retry)
    this.retryForMs =
      Object.keys(retry).length === 0 ? undefined : Math.max(this.retry.totalMs, minRetryForMs)
    this.#metadataMaxAgeMs = options.metadataMaxAge ?? 300_000
  }

  open(): Promise<Cluster> {
    if (this.#opening !== null) return this.#opening.cluster
    const cancel = new AbortController()
    const opening = { cluster: this.#connect(cancel.signal), cancel }
    this.#opening = opening
    opening.cluster.catch(() => {
      if (this.#opening === opening) this.#opening = null
    })
    return opening.cluster
  }

  async #connect(signal: AbortSignal): Promise<Cluster> {
    for (let retryCount = 0; ; retryCount++) {
      if (signal.aborted)
        throw new KafkaJSNonRetriableError('The client was disconnected while it was connecting')
      const options = await clusterOptionsOf(this.context.config, this.logger, this.emitter).catch(error => {
        if (error instanceof KafkaJSError) throw error
        throw new KafkaJSConnectionError(`Failed to connect: "config.brokers" threw: ${error?.message}`)
      })
      try {
        this.cluster = await this.#connectOnce(options, signal)
        return this.cluster
      } catch (error) {
        if (!(error instanceof KafkaJSError && error.retriable)) throw error
        const retryTime = this.retry.backoffMs(retryCount)
        this.logger.error(error.message, { retryCount, retryTime })
        if (retryCount >= this.retry.retries)
          throw new KafkaJSNumberOfRetriesExceeded(error, { retryCount, retryTime })
        // The next round reports an abort.
        await delay(retryTime, undefined, { signal }).catch(() => {})
      }
    }
  }

  async #connectOnce(options: ClusterOptions, signal: AbortSignal): Promise<Cluster> {
    let cluster: Cluster | undefined
    const close = () => cluster?.close()
    signal.addEventListener('abort', close)
    try {
      const { retryForMs = 60_000 } = this
      cluster = new Cluster({ ...options, retryForMs, metadataMaxAgeMs: this.#metadataMaxAgeMs })
      await cluster.ping()
      if (signal.aborted) throw new KafkaError('the client is closed')
      return cluster
    } catch (error) {
      await close()
      throw error instanceof KafkaError ? translate(error, this.context.config.sasl?.mechanism) : error
    } finally {
      signal.removeEventListener('abort', close)
    }
  }

  async close(): Promise<void> {
    const { cluster } = this
    this.#opening?.cancel.abort()
    this.#opening = null
    this.cluster = null
    await cluster?.close()
  }

  /** Runs work with the open cluster, and rejects with kafkajs's errors. */
  async use<T>(work: (cluster: Cluster) => Promise<T>): Promise<T> {
    try {
      return await work(this.cluster ?? (await this.open()))
    } catch (error) {
      throw this.errorOf(error)
    }
  }

  /** Translates an error of the client, which has already retried what it could. */
  errorOf(error: unknown): Error {
    if (!(error instanceof KafkaError)) return error as Error
    const translated = translate(error, this.context.config.sasl?.mechanism)
    if (!translated.retriable || translated instanceof KafkaJSProtocolError) return translated
    return this.giveUp(translated)
  }

  /** Wraps an error as kafkajs does when it stops retrying. */
  giveUp(error: KafkaJSError): KafkaJSError {
    if (!error.retriable) return new KafkaJSNonRetriableError(error, { cause: error })
    const { retries: retryCount } = this.retry
    return new KafkaJSNumberOfRetriesExceeded(error, {
      retryCount,
      retryTime: this.retry.backoffMs(retryCount),
    })
  }
}
