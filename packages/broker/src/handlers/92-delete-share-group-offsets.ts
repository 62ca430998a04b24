import { deleteShareGroupOffsets, errorCode, ZERO_UUID } from '@vivarium/kafka-protocol'
import type { SharedTopic } from '../groups/share/membership/share-group.ts'
import { handler } from '../requests/handler.ts'
import type { Permission } from '../requests/permissions.ts'

export const permission: Permission = { needs: ['Delete Group'], inHandler: ['Read Topic'] }

/**
 * Deletes an empty share group's offsets for some topics. If the group subscribes to those topics again, it
 * starts like a new group (KIP-932).
 */
export default handler(deleteShareGroupOffsets, [0, 0], async ({ groupId, topics }, { client }, broker) => {
  const group = broker.groups.kinds.share(groupId, false)
  if (typeof group === 'number') return { errorCode: group }
  if (group.state !== 'Empty') return { errorCode: errorCode.NON_EMPTY_GROUP }
  const forgotten = new Map<string, SharedTopic>()
  const responses = topics.map(({ topicName }) => {
    if (!client.may('Read', 'Topic', topicName))
      return { topicName, topicId: ZERO_UUID, errorCode: errorCode.TOPIC_AUTHORIZATION_FAILED as number }
    const topicId = broker.metadata.topic(topicName)?.topicId ?? ZERO_UUID
    // The group may still know an earlier topic of this name.
    const { initialized, unsettled } = group.current
    const known = [...unsettled, ...initialized].filter(([, { name }]) => name === topicName)
    if (topicId === ZERO_UUID || known.length === 0)
      return {
        topicName,
        topicId,
        errorCode: errorCode.UNKNOWN_TOPIC_OR_PARTITION as number,
        errorMessage: 'There is no offset information to delete.',
      }
    for (const [id, topic] of known) forgotten.set(id, topic)
    return { topicName, topicId, errorCode: errorCode.NONE as number }
  })
  const code = forgotten.size === 0 ? errorCode.NONE : await group.forget(forgotten)
  return code === errorCode.NONE ? { errorCode: code, responses } : { errorCode: code }
})
