import { initProducerId } from '@vivarium/kafka-protocol'
import type { Cluster } from '../cluster/cluster.ts'
import { check } from '../common/errors.ts'

/**
 * A producer id and epoch. Brokers expect the records of each identity to be numbered from 0 in each partition, which shows
 * duplicates and gaps.
 */
export interface Identity {
  readonly producerId: number
  readonly producerEpoch: number
}

/**
 * Requests a producer id. For a transactional id, the brokers also abort an open transaction and refuse late records of it. With
 * `current`, they do that only if no other producer has taken the transactional id over (KIP-360).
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
