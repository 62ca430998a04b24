import { errorCode, type ShareGroupHeartbeatRequest, shareGroupHeartbeat } from '@vivarium/kafka-protocol'
import type { Broker } from '../broker.ts'
import { assignedTopics } from '../groups/consumer/stored-group.ts'
import { topicsFor } from '../groups/consumer/topics.ts'
import { joining, leaving } from '../groups/share/membership/share-group.ts'
import { handler } from '../requests/handler.ts'
import type { Permission } from '../requests/permissions.ts'

export const permission: Permission = { needs: ['Read Group'], inHandler: ['Describe Topic'] }

const maxMemberIdLength = 36

/**
 * Handles the heartbeat with which a member joins, stays in or leaves a share group, and returns the member's
 * partitions (KIP-932). The client chooses the member id.
 */
export default handler(shareGroupHeartbeat, [1, 1], async (request, context, broker) => {
  const { groupId, memberId, memberEpoch, rackId, subscribedTopicNames } = request
  // Existing members may stay when an Apache Kafka broker joins the cluster.
  if (broker.features.level('share.version') === 0 && !isMember(request, broker))
    return { errorCode: errorCode.UNSUPPORTED_VERSION }
  const problem = problemOf(request)
  if (problem !== null) return { errorCode: errorCode.INVALID_REQUEST, errorMessage: problem }
  const { client, clientId, clientHost } = context
  if (subscribedTopicNames?.some(name => !client.may('Describe', 'Topic', name)))
    return { errorCode: errorCode.TOPIC_AUTHORIZATION_FAILED }
  const group = broker.groups.kinds.share(groupId, memberEpoch === joining)
  if (typeof group === 'number') return { errorCode: group }
  if (memberEpoch === leaving) {
    const code = await group.leave(memberId)
    return code === errorCode.NONE ? { memberId, memberEpoch } : { errorCode: code }
  }
  const answer = await group.beat(
    {
      memberId,
      memberEpoch,
      rackId,
      clientId,
      clientHost: `/${clientHost}`,
      topicNames: subscribedTopicNames,
    },
    topicsFor(broker.metadata, () => true).find,
    broker.metadata.topicsVersion,
    broker.clock.monotonicMs(),
  )
  if (typeof answer === 'number') return { errorCode: answer }
  const { member, hasNewPartitions } = answer
  // Clients resend their subscription after a lost response, which may have carried a new assignment.
  const isWhole = memberEpoch === joining || subscribedTopicNames !== null
  return {
    memberId,
    memberEpoch: member.epoch,
    heartbeatIntervalMs: broker.groups.timeout(groupId, 'share.heartbeat.interval.ms'),
    assignment: hasNewPartitions || isWhole ? { topicPartitions: assignedTopics(member.assigned) } : null,
  }
})

function isMember({ groupId, memberId }: ShareGroupHeartbeatRequest, broker: Broker): boolean {
  const group = broker.groups.group(groupId, errorCode.GROUP_ID_NOT_FOUND)
  return typeof group === 'object' && group.type === 'share' && group.current.members.has(memberId)
}

/** Returns why the request is invalid, or null. */
function problemOf(request: ShareGroupHeartbeatRequest): string | null {
  const { groupId, memberId, memberEpoch, rackId, subscribedTopicNames } = request
  if (groupId.trim() === '') return 'GroupId is missing.'
  if (memberId.trim() === '') return 'MemberId is missing.'
  if (memberId.length > maxMemberIdLength) return `MemberId has more than ${maxMemberIdLength} characters.`
  if (rackId?.trim() === '') return 'RackId must not be empty.'
  if (memberEpoch < leaving) return `MemberEpoch is ${memberEpoch}, which is invalid.`
  if (memberEpoch === joining && (subscribedTopicNames ?? []).length === 0)
    return 'SubscribedTopicNames is missing. A member that joins must send it.'
  return null
}
