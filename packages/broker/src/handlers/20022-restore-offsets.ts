import { errorCode } from '@vivarium/kafka-protocol'
import { restoreOffsets } from '@vivarium/kafka-protocol/internal'
import { handler } from '../requests/handler.ts'
import { forOwnTools } from './own-tool-requests.ts'

export { permission } from './own-tool-requests.ts'

/**
 * Restores a group's committed offsets for a topic. Offsets are stored by topic name, so the request is
 * rejected if a topic with a different id has that name.
 */
export default forOwnTools(
  handler(restoreOffsets, [0, 0], async ({ groupId, topic, topicId, offsets }, _context, broker) => {
    if ((broker.metadata.topic(topic)?.topicId ?? topicId) !== topicId)
      return { errorCode: errorCode.TOPIC_ALREADY_EXISTS }
    const commits = offsets.map(offset => ({ ...offset, topic, leaderEpoch: -1 }))
    return { errorCode: await broker.groups.commit(groupId, commits) }
  }),
)
