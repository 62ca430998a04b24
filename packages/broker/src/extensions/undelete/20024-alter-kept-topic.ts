import { alterKeptTopic } from '@vivarium/kafka-protocol/internal'
import { handler } from '../../requests/handler.ts'
import { forOwnTools } from '../own-tool-requests.ts'

export { permission } from '../own-tool-requests.ts'

export default forOwnTools(
  handler(alterKeptTopic, [0, 0], async ({ topicId, isPurge, partitions }, _context, { keptTopics }) => {
    const altering = isPurge ? keptTopics.purge(topicId) : keptTopics.undelete(topicId, partitions)
    return { errorCode: await altering }
  }),
)
