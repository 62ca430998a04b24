import { describeProducers, errorCode } from '@vivarium/kafka-protocol'
import type { Broker } from '../broker.ts'
import { topicNameProblem } from '../metadata/topic-names.ts'
import { handler } from '../requests/handler.ts'
import { eachTopic, type Permission } from '../requests/permissions.ts'
import { withFewRepeats } from '../requests/repeated-items.ts'

export const permission: Permission = { listed: eachTopic('Read') }

/**
 * Lists the idempotent producers that write to partitions, and where their open transactions began (KIP-664).
 * Followers answer, too, so that tools can compare replicas.
 */
export default handler(describeProducers, [0, 0], (request, _context, broker) => ({
  topics: withFewRepeats(request.topics, ({ name }) => name).map(({ name, partitionIndexes }) => ({
    name,
    partitions: withFewRepeats(partitionIndexes).map(partitionIndex => ({
      partitionIndex,
      ...producersOf(broker, name, partitionIndex),
    })),
  })),
}))

function producersOf(broker: Broker, topic: string, index: number) {
  if (topicNameProblem(topic) !== null)
    return { errorCode: errorCode.INVALID_TOPIC_EXCEPTION, activeProducers: [] }
  const partition = broker.replicas.partition(topic, index)
  if (partition === null)
    return { errorCode: broker.replicas.missingError(topic, index), activeProducers: [] }
  return {
    errorCode: errorCode.NONE,
    activeProducers: partition.log.producers.active().map(producer => ({
      producerId: producer.id,
      producerEpoch: producer.epoch,
      lastSequence: producer.lastSequence,
      lastTimestamp: producer.lastTimestampMs,
      coordinatorEpoch: producer.coordinatorEpoch,
      currentTxnStartOffset: producer.transactionStart,
    })),
  }
}
