import { type Cluster, TransactionalProducer } from '@vivarium/kafka-client'

/**
 * Aborts the transactions that departed members have left open. The assignment does not wait for this,
 * because the new owners of their tasks wait for the offsets anyway. If it fails, the brokers abort the
 * transactions after their timeout.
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
