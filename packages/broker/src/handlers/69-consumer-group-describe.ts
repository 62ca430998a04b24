import { consumerGroupDescribe, errorCode } from '@vivarium/kafka-protocol'
import type { Broker } from '../broker.ts'
import type { Partitions } from '../groups/consumer/assignors.ts'
import type { ConsumerMember } from '../groups/consumer/group-state.ts'
import type { LiveGroup } from '../groups/consumer/live-group.ts'
import { assignedTopics } from '../groups/consumer/stored-group.ts'
import { preferredAssignor } from '../groups/consumer/targets.ts'
import { handler } from '../requests/handler.ts'
import { describeAll } from '../requests/long-lists.ts'
import { eachId, type Permission } from '../requests/permissions.ts'
import { withFewRepeats } from '../requests/repeated-items.ts'
import type { Client } from '../security/client.ts'

export const permission: Permission = {
  inHandler: ['Describe Topic'],
  listed: eachId('Describe Group', 'groupId', ['groupIds', 'groups']),
}

const classicMember = 0
const newMember = 1

/**
 * Describes groups with the consumer protocol: epochs, members, and the current and target partitions of each
 * (KIP-848).
 *
 *  v1   tells which members use the classic protocol
 */
export default handler(
  consumerGroupDescribe,
  [0, 1],
  async ({ groupIds, includeAuthorizedOperations }, { apiVersion, client }, broker) => ({
    groups: await describeAll(
      broker,
      { api: consumerGroupDescribe, apiVersion, field: 'groups' },
      withFewRepeats(groupIds),
      groupId => {
        const group = broker.groups.group(groupId, errorCode.GROUP_ID_NOT_FOUND)
        if (typeof group === 'number' && group !== errorCode.GROUP_ID_NOT_FOUND)
          return { groupId, errorCode: group }
        if (typeof group === 'number' || group.type !== 'consumer')
          return { groupId, ...absent(groupId, broker) }
        const described = describe(group, broker, client)
        if (described === null)
          return {
            groupId,
            errorCode: errorCode.TOPIC_AUTHORIZATION_FAILED,
            errorMessage: 'The group subscribes to topics that you are not authorized to describe.',
          }
        return {
          ...described,
          ...(includeAuthorizedOperations
            ? { authorizedOperations: client.operations('Group', groupId) }
            : {}),
        }
      },
    ),
  }),
)

function absent(groupId: string, { features }: Broker) {
  if (features.level('group.version') === 0) return { errorCode: errorCode.UNSUPPORTED_VERSION }
  return {
    errorCode: errorCode.GROUP_ID_NOT_FOUND,
    errorMessage: `Group ${groupId} is not a consumer group.`,
  }
}

/** Returns null if the client may not see all topics of the group. */
function describe(group: LiveGroup, broker: Broker, client: Client) {
  const { current, id: groupId, state: groupState } = group
  if ([...current.topics.keys()].some(name => !client.may('Describe', 'Topic', name))) return null
  const names = new Map(Array.from(current.topics, ([name, { id }]) => [id, name]))
  const named = (partitions: Partitions) => ({
    topicPartitions: assignedTopics(partitions).flatMap(({ topicId, partitions }) => {
      const topicName = names.get(topicId) ?? broker.metadata.topicName(topicId)
      return topicName === null ? [] : [{ topicId, topicName, partitions }]
    }),
  })
  const describeMember = (member: ConsumerMember) => ({
    memberId: member.id,
    instanceId: member.instanceId,
    rackId: member.rackId,
    memberEpoch: member.epoch,
    clientId: member.clientId,
    clientHost: member.clientHost,
    subscribedTopicNames: member.topicNames,
    subscribedTopicRegex: member.topicRegex,
    assignment: named(member.assigned),
    targetAssignment: named(current.targets.get(member.id) ?? new Set()),
    memberType: member.classic === null ? newMember : classicMember,
  })
  return {
    groupId,
    groupState,
    errorCode: errorCode.NONE as number,
    groupEpoch: current.epoch,
    assignmentEpoch: current.targetEpoch,
    assignorName: preferredAssignor(current, group.assignors),
    members: Array.from(current.members.values(), describeMember),
  }
}
