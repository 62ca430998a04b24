import { describeTransactions, errorCode } from '@vivarium/kafka-protocol'
import { topicsOf } from '../coordination/topic-partitions.ts'
import { handler } from '../requests/handler.ts'
import { eachId, type Permission } from '../requests/permissions.ts'
import { withFewRepeats } from '../requests/repeated-items.ts'

export const permission: Permission = {
  listed: eachId('Describe TransactionalId', 'transactionalId', ['transactionalIds', 'transactionStates']),
}

/** Describes the last transaction of each transactional id (KIP-664). */
export default handler(describeTransactions, [0, 0], (request, _context, broker) => ({
  transactionStates: withFewRepeats(request.transactionalIds).map(transactionalId => {
    const found =
      transactionalId === '' ? errorCode.INVALID_REQUEST : broker.transactions.find(transactionalId)
    if (found === null || typeof found === 'number') {
      return {
        errorCode: found ?? errorCode.TRANSACTIONAL_ID_NOT_FOUND,
        transactionalId,
        transactionState: '',
        transactionTimeoutMs: 0,
        transactionStartTimeMs: 0,
        producerId: 0,
        producerEpoch: 0,
        topics: [],
      }
    }
    return {
      errorCode: errorCode.NONE as number,
      transactionalId,
      transactionState: found.status as string,
      transactionTimeoutMs: found.timeoutMs,
      transactionStartTimeMs: found.startedMs,
      producerId: found.producerId,
      producerEpoch: found.producerEpoch,
      topics: topicsOf(broker.transactions.partitionsOf(found)).map(({ name, partitions }) => ({
        topic: name,
        partitions,
      })),
    }
  }),
}))
