import { type Cluster, TransactionalProducer } from '@vivarium/kafka-client'

/**
 * Aborts the transactions that departed members have left open. The assignment does not wait for the abort,
 * because the new task owners wait for stable offsets anyway. If the abort fails, the brokers abort the
 * transactions when they time out.
 */
export function fence(
  cluster: Cluster,
  transactionalIds: readonly string[],
  onError: (error: Error) => void,
): void {
  for (const transactionalId of transactionalIds) {
    const successor = new TransactionalProducer(cluster, { transactionalId })
    successor
      .start()
      .finally(() => successor.stop())
      .catch(onError)
  }
}
