import { describeKeptTopics } from '@vivarium/kafka-protocol/internal'
import { inWindows } from '../../metadata/many-znodes.ts'
import { handler } from '../../requests/handler.ts'
import { forOwnTools } from '../own-tool-requests.ts'

export { permission } from '../own-tool-requests.ts'

export default forOwnTools(
  handler(describeKeptTopics, [0, 0], async ({ name }, _context, broker) => {
    const { keptTopics, metadata, rebalancer, replicas, tiered } = broker
    const all = await keptTopics.list()
    const wanted = all.filter(topic => name === null || topic.name === name)
    const logs = Map.groupBy(keptTopics.logs, log => log.topicId)
    const topics = await inWindows(wanted, async topic => ({
      ...topic,
      isDeleting: (await keptTopics.store.idOf(topic.name)) !== null,
      replicas: (logs.get(topic.topicId) ?? []).map(log => ({
        ...log,
        isUnconfirmed: log.isUnconfirmed ?? log.reason === 'unassigned',
        isOutdated: replicas.outdated.has(log),
      })),
      groups: name === null ? [] : await keptTopics.store.offsetsOf(topic.topicId),
      absentBrokers: [
        ...new Set([...topic.partitions.flatMap(({ replicas }) => replicas), ...rebalancer.goal.drained]),
      ].filter(id => !metadata.isAlive(id)),
    }))
    const keptIds = new Set(all.map(({ topicId }) => topicId))
    const strayLogs = keptTopics.strayLogs.all
      .filter(({ topicId }) => !keptIds.has(topicId))
      .map(({ topic, partition }) => `${topic}-${partition}`)
    const strayRemoteLogs = (tiered?.strayLogs ?? []).map(({ topic, topicId, copied }) => ({
      topic,
      topicId,
      sizeBytes: copied.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
    }))
    return { topics, strayLogs, strayRemoteLogs, drainedBrokers: rebalancer.goal.drained }
  }),
)
