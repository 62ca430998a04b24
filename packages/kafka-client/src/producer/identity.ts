import { errorCode, initProducerId } from '@vivarium/kafka-protocol'
import type { Cluster } from '../cluster/cluster.ts'
import type { VersionRange } from '../cluster/connection.ts'
import { check } from '../common/errors.ts'
import type { TopicPartition } from '../common/records.ts'

/**
 * A producer id and epoch. For each such pair, brokers expect sequence numbers that start at 0 in each
 * partition, and use them to detect duplicates and gaps.
 */
export interface Identity {
  readonly producerId: number
  readonly producerEpoch: number
}

/**
 * Requests a producer id. For a transactional id, the brokers also abort any open transaction and reject its
 * delayed records. If `current` is given, the request succeeds only if no other producer has taken over the
 * transactional id (KIP-360).
 */
export function requestIdentity(
  cluster: Cluster,
  transactionalId: string | null,
  transactionTimeoutMs: number,
  current: Partial<Identity> = {},
): Promise<Identity> {
  const body = { transactionalId, transactionTimeoutMs, ...current }
  return cluster.retry(async () => {
    const answer =
      transactionalId === null
        ? await cluster.any(initProducerId, body)
        : await cluster.coordinator('transaction', transactionalId, initProducerId, body, a => a.errorCode)
    check(answer.errorCode, `a producer id${transactionalId === null ? '' : ` for ${transactionalId}`}`)
    return { producerId: answer.producerId, producerEpoch: answer.producerEpoch }
  })
}

/**
 * Returns advice for the user if the error code means that the transactional id has expired, and null
 * otherwise.
 *
 * The producer must not recover by requesting a new producer id. The brokers no longer know whether this
 * producer was fenced, so with a new id it could duplicate the work of a successor (KAFKA-18019).
 */
export function expiryAdvice(code: number, transactionalId: string | null): string | null {
  if (code !== errorCode.INVALID_PRODUCER_ID_MAPPING || transactionalId === null) return null
  return `the transactional id ${transactionalId} has expired after transactional.id.expiration.ms without a transaction, or now belongs to another producer; close this producer and create a new one, and raise that broker setting if such idle times are normal`
}

/** The part of writing that differs between transactions and other records. */
export interface Terms {
  readonly transactionalId: string | null
  /** Versions of Produce to choose from; by default the usual ones. */
  readonly versions: VersionRange | undefined
  /** Requests an identity for an idempotent producer. */
  identify(): Promise<Identity>
  /** Whether records for a partition may be sent. If not, `prepare` is called first. */
  isPrepared(partition: TopicPartition): boolean
  prepare(partitions: readonly TopicPartition[], identity: Identity): Promise<void>
}
