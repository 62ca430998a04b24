import { errorCode, offsetCommit } from '@vivarium/kafka-protocol'
import type { OffsetToCommit } from '../groups/coordinator.ts'
import { storeOffset } from '../groups/zookeeper-offsets.ts'
import { handler } from '../requests/handler.ts'
import { eachTopic, type Permission } from '../requests/permissions.ts'
import { commitOffsets } from './offsets-to-commit.ts'

export const permission: Permission = { needs: ['Read Group'], listed: eachTopic('Read') }

/** Older clients mistake a member epoch for a generation. */
const firstVersionWithEpochs = 9

/**
 * Commits a group's offsets.
 *
 *  v0   stores offsets in ZooKeeper, without checking the sender's membership
 *  v1   stores them in `__consumer_offsets`
 *  v7   supports static members (KIP-345)
 *  v9   members of groups with the consumer protocol can commit (KIP-848)
 */
export default handler(offsetCommit, [0, 9], async (request, context, broker) => {
  const { apiVersion } = context
  const { groupId, memberId, groupInstanceId, generationIdOrMemberEpoch: generation, topics } = request
  return {
    topics:
      apiVersion === 0
        ? await commitOffsets(broker, topics, () => errorCode.NONE, storeInZooKeeper)
        : await commitOffsets(broker, topics, checkSender, offsets => broker.groups.commit(groupId, offsets)),
  }

  function checkSender(): number {
    const code = checkMembership()
    // Reject a commit that arrives on a connection that the member has abandoned. This check needs a member
    // id, because other consumers cannot be told apart.
    if (code === errorCode.NONE && memberId !== '')
      broker.groups.lateCommits.refuse(context, `${memberId} ${groupId} ${context.clientId}`)
    return code
  }

  function checkMembership(): number {
    // A consumer with manually assigned partitions commits without joining the group.
    const group =
      generation < 0
        ? broker.groups.getOrCreateGroup(groupId)
        : broker.groups.group(groupId, errorCode.ILLEGAL_GENERATION)
    if (typeof group === 'number') return group
    if (group.type === 'consumer')
      return group.checkCommit(memberId, generation, apiVersion >= firstVersionWithEpochs)
    return group.checkCommit(memberId, groupInstanceId, generation, broker.clock.monotonicMs())
  }

  async function storeInZooKeeper(offsets: readonly OffsetToCommit[]): Promise<number> {
    for (const { topic, partition, offset } of offsets) {
      const code = await storeOffset(broker, groupId, topic, partition, offset)
      if (code !== errorCode.NONE) return code
    }
    return errorCode.NONE
  }
})
