import { errorCode } from '@vivarium/kafka-protocol'
import { restoreOffsets } from '@vivarium/kafka-protocol/internal'
import type { Broker } from '../../broker.ts'
import { partitionKey } from '../../coordination/topic-partitions.ts'
import { handler } from '../../requests/handler.ts'
import { forOwnTools } from '../own-tool-requests.ts'

export { permission } from '../own-tool-requests.ts'

/**
 * Restores a group's committed offsets for a topic, unless a topic with a different id has or claims that name.
 *
 * In an undelete, an offset that the group still has for this topic is at least as new as a saved one, so it stays.
 * It is written again, because another replica may have a tombstone for it that was never committed, and may yet lead.
 * A backup is restored into a live topic, whose offsets say nothing about the restored records, and are replaced.
 */
export default forOwnTools(
  handler(restoreOffsets, [0, 0], async ({ groupId, topic, topicId, offsets }, _context, broker) => {
    if ((broker.metadata.topic(topic)?.topicId ?? topicId) !== topicId)
      return { errorCode: errorCode.TOPIC_ALREADY_EXISTS }
    const stored = await broker.groups.offsets(groupId)
    if (typeof stored === 'number') return { errorCode: stored }
    if (broker.metadata.topic(topic) === null && !broker.keptTopics.reservations.claim(topic, topicId))
      return { errorCode: errorCode.TOPIC_ALREADY_EXISTS }
    const isUndelete = broker.metadata.topic(topic) === null || broker.keptTopics.reservations.has(topic)
    const commits = offsets.flatMap(saved => {
      const commit = { ...saved, topic, topicId, leaderEpoch: -1, isRestored: true }
      const key = partitionKey(commit)
      const present = stored.of(groupId).get(key)
      if (!isUndelete || present?.topicId !== topicId) return [commit]
      const { offset, metadata, leaderEpoch } = present
      // A new write would overrule the commit that is in progress.
      return stored.isUnstable(groupId, key) ? [] : [{ ...commit, offset, metadata, leaderEpoch }]
    })
    const code = await broker.groups.commit(groupId, commits)
    if (code === errorCode.NONE && broker.keptTopics.reservations.isReplacing(topic))
      rebalanceConsumers(broker, groupId, topic)
    return { errorCode: code }
  }),
)

/**
 * Rebalances a classic group that subscribes to `topic`, so that its members fetch the restored offsets. The
 * group would not rebalance by itself if the group leader reads no partition of that topic. Other group types
 * need no help: they assign partitions by topic id, and so notice that the topic was replaced.
 */
function rebalanceConsumers({ groups, clock }: Broker, groupId: string, topic: string): void {
  const group = groups.group(groupId, errorCode.GROUP_ID_NOT_FOUND)
  if (typeof group === 'number' || group.type !== 'classic') return
  if (group.members.size > 0 && group.subscribedTopics()?.has(topic)) group.rebalance(clock.monotonicMs())
}
