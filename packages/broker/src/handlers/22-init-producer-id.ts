import { errorCode, initProducerId } from '@vivarium/kafka-protocol'
import type { Broker } from '../broker.ts'
import { handler } from '../requests/handler.ts'
import { BrokerIsolatedError } from '../requests/isolated-handlers.ts'
import type { Permission } from '../requests/permissions.ts'

export const permission: Permission = {
  needs: ['Write TransactionalId'],
  inHandler: ['IdempotentWrite Cluster', 'Write Topic'],
}

/**
 * Gives an idempotent or transactional producer its id and epoch. A new transactional producer fences any
 * earlier producer with the same transactional id, whose open transaction is aborted.
 *
 *  v3   a producer may request an epoch bump to recover from an error (KIP-360)
 *  v4   PRODUCER_FENCED tells a producer that a newer producer has taken over (KIP-588)
 */
export default handler(initProducerId, [0, 5], async (request, { apiVersion, client }, broker) => {
  const { transactionalId, transactionTimeoutMs, producerId, producerEpoch } = request
  // A producer sends both its id and its epoch, or neither.
  if (producerId < 0 !== producerEpoch < 0) return refused(errorCode.INVALID_REQUEST)
  const mayWrite = () => client.sees('IdempotentWrite', 'Cluster') || client.maySomewhere('Write', 'Topic')
  if (transactionalId === null && !mayWrite()) return refused(errorCode.CLUSTER_AUTHORIZATION_FAILED)
  if (broker.replicas.isolation.isIsolated && broker.producerIds.isExhausted) throw new BrokerIsolatedError()
  const expected = producerId < 0 ? null : { producerId, producerEpoch }
  try {
    if (transactionalId === null) return await identify(broker)
    const found = await broker.transactions.initialize(transactionalId, transactionTimeoutMs, expected)
    const isOld = apiVersion < 4 && found.errorCode === errorCode.PRODUCER_FENCED
    return isOld ? refused(errorCode.INVALID_PRODUCER_EPOCH) : found
  } catch (error) {
    broker.log
      .named('kafka.coordinator.transaction.ProducerIdManager')
      .warn('Could not allocate a producer id', error)
    return refused(errorCode.COORDINATOR_NOT_AVAILABLE)
  }
})

async function identify({ producerIds }: Broker) {
  return { errorCode: errorCode.NONE, producerId: await producerIds.next(), producerEpoch: 0 }
}

function refused(code: number) {
  return { errorCode: code, producerId: -1, producerEpoch: -1 }
}
