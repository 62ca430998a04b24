import { endTxn } from '@vivarium/kafka-protocol'
import { handler } from '../requests/handler.ts'
import type { Permission } from '../requests/permissions.ts'
import { oldError } from './24-add-partitions-to-txn.ts'

export const permission: Permission = { needs: ['Write TransactionalId'] }

/**
 * Commits or aborts a transaction. The outcome is durable when the response arrives; readers see it a moment
 * later.
 *
 *  v2   PRODUCER_FENCED replaces INVALID_PRODUCER_EPOCH
 *  v5   the response gives the producer a new epoch for its next transaction (KIP-890)
 */
export default handler(
  endTxn,
  [0, 5],
  async (request, context, broker) => {
    const { apiVersion } = context
    const { transactionalId, committed, ...producer } = request
    if (apiVersion >= 5) {
      if (broker.features.level('transaction.version') < 2) context.reconnect()
      return broker.transactions.endWithNewEpoch(transactionalId, producer, committed)
    }
    const isCurrent = broker.transactions.isCurrent(transactionalId, producer)
    broker.verification.lateProducers.refuse('transaction coordinator', producer, context, isCurrent)
    const code = await broker.transactions.end(transactionalId, producer, committed)
    return { errorCode: apiVersion < 2 ? oldError(code) : code }
  },
  { feature: 'transaction.version', otherwise: [0, 4] },
)
