import {
  type ConsumerGroupHeartbeatRequest,
  consumerGroupHeartbeat,
  errorCode,
  randomUuid,
} from '@vivarium/kafka-protocol'
import type { Broker } from '../broker.ts'
import { joining, pausing } from '../groups/consumer/group-state.ts'
import { assignedTopics, setOf } from '../groups/consumer/stored-group.ts'
import { regexProblem, topicsFor } from '../groups/consumer/topics.ts'
import { handler, type RequestContext } from '../requests/handler.ts'
import type { Permission } from '../requests/permissions.ts'

export const permission: Permission = { needs: ['Read Group'], inHandler: ['Describe Topic'] }

/**
 * A member of a group with the consumer protocol joins, stays or leaves, and gets its partitions (KIP-848).
 *
 *  v1   the client chooses the member's id; a subscription can be a regular expression
 */
export default handler(consumerGroupHeartbeat, [0, 1], async (request, context, broker) => {
  // Existing members may stay when an Apache Kafka broker joins the cluster.
  if (broker.features.level('group.version') === 0 && !isMember(request, broker))
    return { errorCode: errorCode.UNSUPPORTED_VERSION }
  const problem = problemOf(request, context.apiVersion)
  if (problem !== null) return { errorCode: errorCode.INVALID_REQUEST, errorMessage: problem }
  const regex = request.subscribedTopicRegex ?? ''
  const wrong = regex === '' ? null : regexProblem(regex)
  if (wrong !== null)
    return {
      errorCode: errorCode.INVALID_REGULAR_EXPRESSION,
      errorMessage: `SubscribedTopicRegex \`${regex}\` is not a valid regular expression: ${wrong}`,
    }
  const { client } = context
  if (request.subscribedTopicNames?.some(name => !client.may('Describe', 'Topic', name)))
    return { errorCode: errorCode.TOPIC_AUTHORIZATION_FAILED }
  return request.memberEpoch < joining ? leave(request, broker) : beat(request, context, broker)
})

function isMember({ groupId, memberId }: ConsumerGroupHeartbeatRequest, broker: Broker): boolean {
  const group = broker.groups.group(groupId, errorCode.GROUP_ID_NOT_FOUND)
  return typeof group === 'object' && group.type === 'consumer' && group.current.members.has(memberId)
}

async function leave(request: ConsumerGroupHeartbeatRequest, broker: Broker) {
  const { groupId, memberId, instanceId, memberEpoch } = request
  const group = broker.groups.kinds.newToBeat(groupId, false, broker.clock.monotonicMs())
  const code =
    typeof group === 'number' ? group : await group.leave(memberId, instanceId, memberEpoch === pausing)
  return code === errorCode.NONE ? { memberId, memberEpoch } : { errorCode: code }
}

async function beat(
  request: ConsumerGroupHeartbeatRequest,
  { clientId, clientHost, client }: RequestContext,
  broker: Broker,
) {
  const isJoining = request.memberEpoch === joining
  const nowMs = broker.clock.monotonicMs()
  const group = broker.groups.kinds.newToBeat(request.groupId, isJoining, nowMs)
  if (typeof group === 'number') return { errorCode: group }
  const memberId = request.memberId || randomUuid(count => broker.random.bytes(count))
  const { memberEpoch, instanceId, rackId, rebalanceTimeoutMs, topicPartitions } = request
  const answer = await group.beat(
    {
      memberId,
      memberEpoch,
      instanceId,
      rackId,
      clientId,
      clientHost: `/${clientHost}`,
      rebalanceTimeoutMs: rebalanceTimeoutMs < 0 ? null : rebalanceTimeoutMs,
      topicNames: request.subscribedTopicNames,
      topicRegex: request.subscribedTopicRegex,
      assignor: request.serverAssignor,
      owned: topicPartitions === null ? null : setOf(topicPartitions),
      classic: null,
    },
    topicsFor(broker.metadata, name => client.sees('Describe', 'Topic', name)),
    nowMs,
  )
  if (typeof answer === 'number') return { errorCode: answer }
  const { member, hasNewPartitions } = answer
  return {
    memberId,
    memberEpoch: member.epoch,
    heartbeatIntervalMs: broker.groups.timeout(request.groupId, 'consumer.heartbeat.interval.ms'),
    assignment:
      hasNewPartitions || isWhole(request) ? { topicPartitions: assignedTopics(member.assigned) } : null,
  }
}

/**
 * Whether this is a full heartbeat, in which the client has set all fields. A client sends a full heartbeat
 * after a lost response. The assignment must then be sent again, because the lost response may have contained
 * a new assignment.
 */
function isWhole(request: ConsumerGroupHeartbeatRequest): boolean {
  const { memberEpoch, rebalanceTimeoutMs, subscribedTopicNames, subscribedTopicRegex, topicPartitions } =
    request
  if (memberEpoch === joining) return true
  const hasSubscription = subscribedTopicNames !== null || subscribedTopicRegex !== null
  return rebalanceTimeoutMs !== -1 && hasSubscription && topicPartitions !== null
}

/** Returns why the request is invalid, or null. */
function problemOf(request: ConsumerGroupHeartbeatRequest, apiVersion: number): string | null {
  const { groupId, memberId, memberEpoch, instanceId, rackId } = request
  if (groupId.trim() === '') return 'GroupId is missing.'
  if (instanceId?.trim() === '') return 'InstanceId must not be empty.'
  if (rackId?.trim() === '') return 'RackId must not be empty.'
  if (memberId === '' && (memberEpoch !== joining || apiVersion >= 1)) return 'MemberId is missing.'
  if (memberEpoch < pausing) return `MemberEpoch is ${memberEpoch}, which is invalid.`
  if (memberEpoch === pausing && instanceId === null)
    return 'Only a member with an InstanceId can leave temporarily.'
  if (memberEpoch !== joining) return null
  if (request.rebalanceTimeoutMs < 0)
    return 'RebalanceTimeoutMs is missing. A member that joins must send it.'
  if (request.topicPartitions === null || request.topicPartitions.length > 0)
    return 'TopicPartitions must be empty when a member joins.'
  if (request.subscribedTopicNames === null && request.subscribedTopicRegex === null)
    return 'SubscribedTopicNames and SubscribedTopicRegex are missing. A member that joins must send one of them.'
  return null
}
