import { compressionTypes } from '@vivarium/kafka-protocol'
import { checkChoice, checkNumbers } from '../common/checks.ts'
import { KafkaError } from '../common/errors.ts'
import type { OptionNames } from '../common/options.ts'
import { hashPartitioners, type Partitioner } from './partitioner.ts'

export interface ProducerOptions {
  compression?: (typeof compressionTypes)[number]
  /**
   * The replicas that must have a record before it is acknowledged. `'all'` or −1: all in-sync replicas. 1:
   * only the leader. 0: records are sent without waiting for an acknowledgement.
   */
  acks?: 'all' | -1 | 1 | 0
  /**
   * Whether the producer is idempotent, which prevents retries from writing records twice or out of order.
   * Needs `acks: 'all'`.
   */
  isIdempotent?: boolean
  /** Time for which a record is retried before `send` and `flush` reject. Default: 2 minutes. */
  deliveryTimeoutMs?: number
  /**
   * How long a batch that is not full waits for more records. It leaves earlier if a request goes to its broker
   * anyway. Default: 0. Even with 0, records are batched while a request is in flight.
   */
  lingerMs?: number
  /**
   * The limit on unacknowledged bytes. While the limit is reached, `send` rejects with a BufferFullError, and
   * `ready` waits. In a transaction, `send` is never refused, so await `ready` before it. By default, `send`
   * refuses nothing, and `ready` waits at 32 MiB.
   */
  maxBufferedBytes?: number
  /**
   * The maximum size of one request, in bytes. A record that does not fit is rejected. Default: 100 MiB, like
   * the brokers' `socket.request.max.bytes`.
   */
  maxRequestBytes?: number
  /**
   * Maps keys to partitions. `murmur2` matches Java's client and kafkajs, and `consistent_random` matches
   * librdkafka. Default: `murmur2`.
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
