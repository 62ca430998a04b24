import { addOffsetsToTxn } from '@vivarium/kafka-protocol'
import { partitionKey } from '../coordination/topic-partitions.ts'
import { offsetsTopic } from '../groups/coordinator.ts'
import { handler } from '../requests/handler.ts'
import type { Permission } from '../requests/permissions.ts'
import { oldError } from './24-add-partitions-to-txn.ts'

export const permission: Permission = { needs: ['Write TransactionalId', 'Read Group'] }

/**
 * Adds a group's partition of `__consumer_offsets` to a transaction. A transactional producer sends this
 * request before it commits offsets for that group.
 *
 *  v2   PRODUCER_FENCED replaces INVALID_PRODUCER_EPOCH
 */
export default handler(addOffsetsToTxn, [0, 4], async (request, context, broker) => {
  const { transactionalId, groupId, ...producer } = request
  const isCurrent = broker.transactions.isCurrent(transactionalId, producer)
  broker.verification.lateProducers.refuse('transaction coordinator', producer, context, isCurrent)
  const key = partitionKey({ topic: offsetsTopic, partition: broker.groups.partitionFor(groupId) })
  const code = await broker.transactions.addPartitions(transactionalId, producer, [key], 0)
  return { errorCode: context.apiVersion < 2 ? oldError(code) : code }
})
