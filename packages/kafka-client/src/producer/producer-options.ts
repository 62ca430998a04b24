import { compressionTypes } from '@vivarium/kafka-protocol'
import { checkChoice, checkNumbers } from '../common/checks.ts'
import { KafkaError } from '../common/errors.ts'
import type { OptionNames } from '../common/options.ts'
import { hashPartitioners, type Partitioner } from './partitioner.ts'

export interface ProducerOptions {
  compression?: (typeof compressionTypes)[number]
  /**
   * Replicas that must have a record before it is acknowledged: all in-sync ones, which other clients call
   * −1, or only the leader. 0: send without acknowledgement.
   */
  acks?: 'all' | -1 | 1 | 0
  /**
   * Idempotence: whether to prevent retries from writing records twice or out of order. Needs `acks: 'all'`.
   */
  isIdempotent?: boolean
  /** Time for which a record is retried before `send` and `flush` reject. Default: 2 minutes. */
  deliveryTimeoutMs?: number
  /**
   * Time for which a batch that is not full waits for more records. Default: 0; records still gather during
   * each request.
   */
  lingerMs?: number
  /**
   * While this many bytes are unacknowledged, `send` rejects with a BufferFullError, and `ready` waits.
   * Default: no limit.
   */
  maxBufferedBytes?: number
  /**
   * Most bytes in one request. A larger record is refused. Default: 100 MiB, like the brokers'
   * `socket.request.max.bytes`.
   */
  maxRequestBytes?: number
  /**
   * Maps keys to partitions: `murmur2` like Java's client and kafkajs (the default), `consistent_random` like
   * librdkafka.
   */
  partitioner?: keyof typeof hashPartitioners | Partitioner
}

export const producerOptionNames: OptionNames<ProducerOptions> = {
  compression: true,
  acks: true,
  isIdempotent: true,
  deliveryTimeoutMs: true,
  lingerMs: true,
  maxBufferedBytes: true,
  maxRequestBytes: true,
  partitioner: true,
}

export interface SenderOptions {
  compression: (typeof compressionTypes)[number]
  acks: 'all' | 1 | 0
  isIdempotent: boolean
  deliveryTimeoutMs: number
  lingerMs: number
  maxBufferedBytes: number | null
  maxRequestBytes: number
}

/** Checks the options, and adds the defaults. */
export function senderOptionsOf(options: ProducerOptions): SenderOptions {
  checkChoice('acks', options.acks, ['all', -1, 1, 0])
  checkNumbers(options, { deliveryTimeoutMs: 0, lingerMs: 0, maxBufferedBytes: 1, maxRequestBytes: 1 })
  if (typeof options.partitioner !== 'function')
    checkChoice('partitioner', options.partitioner, Object.keys(hashPartitioners))
  const {
    compression = 'none',
    deliveryTimeoutMs = 120_000,
    lingerMs = 0,
    maxBufferedBytes = null,
    maxRequestBytes = 100 * 1024 * 1024,
  } = options
  if (!compressionTypes.includes(compression))
    throw new KafkaError(`compression '${compression}' does not exist; use ${compressionTypes.join(', ')}`)
  if (lingerMs > 0 && lingerMs >= deliveryTimeoutMs)
    throw new KafkaError(`lingerMs (${lingerMs}) must be less than deliveryTimeoutMs (${deliveryTimeoutMs})`)
  const acks = options.acks === -1 ? 'all' : (options.acks ?? 'all')
  const isIdempotent = options.isIdempotent ?? acks === 'all'
  return {
    compression,
    acks,
    isIdempotent,
    deliveryTimeoutMs,
    lingerMs: Number(lingerMs),
    maxBufferedBytes,
    maxRequestBytes,
  }
}
