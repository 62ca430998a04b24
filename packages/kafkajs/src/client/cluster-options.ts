import type { Socket } from 'node:net'
import { type ClusterOptions, RequestTimeoutError, type SentRequest } from '@vivarium/kafka-client'
import { need } from '../common/checks.ts'
import type { Emitter } from '../common/emitter.ts'
import { foreverMs } from '../common/retry.ts'
import type { ISocketFactoryArgs, KafkaConfig, Logger } from '../types/client.ts'
import { codecs } from './compression.ts'
import { saslOf } from './sasl.ts'

/** Translates the configuration of `Kafka`. Calls its function `brokers`, if it has one. */
export async function clusterOptionsOf(
  config: KafkaConfig,
  logger: Logger,
  emitter: Emitter,
): Promise<ClusterOptions> {
  const { brokers, clientId = 'kafkajs', ssl, sasl, socketFactory } = config
  const bootstrapServers = typeof brokers === 'function' ? await brokers() : brokers
  need(bootstrapServers, 'Failed to connect: brokers should not be null')
  need(bootstrapServers.length > 0, 'Failed to connect: brokers array is empty')
  return {
    bootstrapServers,
    rebootstrap: typeof brokers === 'function' ? brokers : undefined,
    clientId,
    tls: ssl ?? undefined,
    sasl: sasl ? saslOf(sasl, logger) : undefined,
    openSocket: socketFactory ? broker => openSocket(config, broker) : undefined,
    // One timeout covers connecting and each step of the authentication.
    connectTimeoutMs: Math.max(
      config.connectionTimeout ?? 5_000,
      sasl ? (config.authenticationTimeout ?? 10_000) : 0,
    ),
    requestTimeoutMs: config.enforceRequestTimeout === false ? foreverMs : (config.requestTimeout ?? 30_000),
    codecs,
    logger: { warn: logger.warn, info: logger.debug, debug: logger.debug },
    onRequest: request => reportRequest(emitter, clientId, request),
  }
}

function openSocket(
  { socketFactory, ssl }: KafkaConfig,
  { host, port }: { host: string; port: number },
): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const onConnect = () => queueMicrotask(() => resolve(socket))
    const socket = socketFactory!({ host, port, ssl: ssl as ISocketFactoryArgs['ssl'], onConnect })
    socket.on('error', reject)
  })
}

function reportRequest(emitter: Emitter, clientId: string, request: SentRequest): void {
  if (!emitter.has('REQUEST') && !emitter.has('REQUEST_TIMEOUT')) return
  const { api: apiName, responseBytes, ...ids } = request
  const sentAt = Date.now()
  const payload = { ...ids, apiName, clientId, createdAt: sentAt, sentAt, pendingDuration: 0 }
  responseBytes.then(
    size => emitter.emit('REQUEST', { ...payload, size, duration: Date.now() - sentAt }),
    error => error instanceof RequestTimeoutError && emitter.emit('REQUEST_TIMEOUT', payload),
  )
}
