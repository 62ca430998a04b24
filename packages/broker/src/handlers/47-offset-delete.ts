import { errorCode, offsetDelete } from '@vivarium/kafka-protocol'
import { handler } from '../requests/handler.ts'
import { eachTopic, type Permission } from '../requests/permissions.ts'

export const permission: Permission = {
  needs: ['Delete Group'],
  listed: eachTopic('Read'),
  refuse: (_, code) => ({ errorCode: code }),
}

/** Deletes committed offsets of a group, except for topics that its members subscribe to (KIP-496). */
export default handler(offsetDelete, [0, 0], async (request, _context, broker) => {
  const group = broker.groups.groupOfMembers(request.groupId, errorCode.GROUP_ID_NOT_FOUND)
  if (typeof group === 'number') return { errorCode: group }
  if (group.state !== 'Empty' && group.protocolType !== 'consumer')
    return { errorCode: errorCode.NON_EMPTY_GROUP }
  const subscribed = group.state === 'Empty' ? new Set<string>() : group.subscribedTopics()
  // If the subscriptions are opaque to the broker, no offset can be deleted.
  const isInUse = (topic: string) => subscribed?.has(topic) !== false
  const isKnown = (topic: string, partition: number) => broker.metadata.partition(topic, partition) !== null
  const partitions = request.topics
    .filter(({ name }) => !isInUse(name))
    .flatMap(({ name, partitions }) =>
      partitions.map(({ partitionIndex }) => ({ topic: name, partition: partitionIndex })),
    )
    .filter(({ topic, partition }) => isKnown(topic, partition))
  const code = await broker.groups.deleteOffsets(request.groupId, partitions)
  const errorOf = (topic: string, partition: number) => {
    if (!isKnown(topic, partition)) return errorCode.UNKNOWN_TOPIC_OR_PARTITION
    return isInUse(topic) ? errorCode.GROUP_SUBSCRIBED_TO_TOPIC : code
  }
  return {
    topics: request.topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex }) => ({
        partitionIndex,
        errorCode: errorOf(name, partitionIndex),
      })),
    })),
  }
})
