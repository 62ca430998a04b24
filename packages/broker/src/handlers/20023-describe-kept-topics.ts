import { describeKeptTopics } from '@vivarium/kafka-protocol/internal'
import { handler } from '../requests/handler.ts'
import { forOwnTools } from './own-tool-requests.ts'

export { permission } from './own-tool-requests.ts'

export default forOwnTools(
  handler(describeKeptTopics, [0, 0], async ({ name }, _context, { keptTopics }) => {
    const wanted = (await keptTopics.list()).filter(topic => name === null || topic.name === name)
    const logs = Map.groupBy(keptTopics.logs, log => log.topicId)
    const topics = wanted.map(async topic => ({
      ...topic,
      isDeleting: (await keptTopics.idOf(topic.name)) !== null,
      replicas: logs.get(topic.topicId) ?? [],
      groups: name === null ? [] : await keptTopics.offsetsOf(topic.topicId),
    }))
    return { topics: await Promise.all(topics) }
  }),
)
