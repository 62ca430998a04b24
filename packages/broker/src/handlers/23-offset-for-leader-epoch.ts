import { errorCode, type OffsetForLeaderEpochRequest, offsetForLeaderEpoch } from '@vivarium/kafka-protocol'
import { handler } from '../requests/handler.ts'
import { eachTopic, type Permission } from '../requests/permissions.ts'

type AskedTopic = OffsetForLeaderEpochRequest['topics'][number]

export const permission: Permission = {
  listed: eachTopic('Describe', ({ topic, partitions }: AskedTopic, code) => ({
    topic,
    partitions: partitions.map(({ partition }) => ({ partition, errorCode: code })),
  })),
}

/**
 * Returns the offset at which a leader epoch ended in this leader's log. If a reader has records of that
 * epoch beyond this offset, those records have been overwritten. A follower then truncates its log, and a
 * consumer reports the truncation (KIP-101, KIP-320).
 */
export default handler(offsetForLeaderEpoch, [0, 4], (request, _context, broker) => ({
  topics: request.topics.map(({ topic, partitions }) => ({
    topic,
    partitions: partitions.map(({ partition: index, currentLeaderEpoch, leaderEpoch }) => {
      const none = { partition: index, leaderEpoch: -1, endOffset: -1 }
      const partition = broker.replicas.partition(topic, index)
      if (partition === null || !partition.isSureLeader) {
        return { ...none, errorCode: broker.replicas.missingError(topic, index) }
      }
      const error = partition.checkEpoch(currentLeaderEpoch)
      if (error !== errorCode.NONE) return { ...none, errorCode: error }
      if (leaderEpoch < 0) return { ...none, errorCode: errorCode.NONE }
      const end = partition.log.leaderEpochs.endOffsetFor(leaderEpoch, partition.log.logEndOffset)
      return { partition: index, errorCode: errorCode.NONE, leaderEpoch: end.epoch, endOffset: end.endOffset }
    }),
  })),
}))
