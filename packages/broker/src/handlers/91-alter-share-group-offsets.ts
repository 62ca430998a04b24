import { alterShareGroupOffsets, errorCode, ZERO_UUID } from '@vivarium/kafka-protocol'
import { handler } from '../requests/handler.ts'
import type { Permission } from '../requests/permissions.ts'

export const permission: Permission = { needs: ['Read Group'], inHandler: ['Read Topic'] }

/**
 * Resets the offsets of an empty share group. Records from the new offset on are delivered, even if they were
 * acknowledged before (KIP-932).
 */
export default handler(alterShareGroupOffsets, [0, 0], async ({ groupId, topics }, { client }, broker) => {
  const group = broker.groups.kinds.share(groupId, true)
  if (typeof group === 'number') return { errorCode: group }
  if (group.state !== 'Empty') return { errorCode: errorCode.NON_EMPTY_GROUP }
  const moved = new Map<string, { name: string; partitions: Set<number>; offsets: Map<number, number> }>()
  const responses = topics.map(({ topicName, partitions }) => {
    const isAllowed = client.may('Read', 'Topic', topicName)
    const topic = isAllowed ? broker.metadata.topic(topicName) : null
    const missing = isAllowed ? errorCode.UNKNOWN_TOPIC_OR_PARTITION : errorCode.TOPIC_AUTHORIZATION_FAILED
    return {
      topicName,
      topicId: topic?.topicId ?? ZERO_UUID,
      partitions: partitions.map(({ partitionIndex, startOffset }) => {
        if (topic === null || !topic.partitions.has(partitionIndex))
          return { partitionIndex, errorCode: missing as number }
        if (startOffset < 0) return { partitionIndex, errorCode: errorCode.INVALID_REQUEST as number }
        const { topicId } = topic
        const known = moved.get(topicId) ?? { name: topicName, partitions: new Set(), offsets: new Map() }
        known.partitions.add(partitionIndex)
        known.offsets.set(partitionIndex, startOffset)
        moved.set(topicId, known)
        return { partitionIndex, errorCode: errorCode.NONE as number }
      }),
    }
  })
  const code = moved.size === 0 ? errorCode.NONE : await group.move(moved)
  return code === errorCode.NONE ? { errorCode: code, responses } : { errorCode: code }
})
