import { errorCode, shareGroupDescribe } from '@vivarium/kafka-protocol'
import type { Broker } from '../broker.ts'
import { assignedTopics } from '../groups/consumer/stored-group.ts'
import type { LiveShareGroup } from '../groups/share/membership/live-share-group.ts'
import { handler } from '../requests/handler.ts'
import { eachId, type Permission } from '../requests/permissions.ts'
import { withFewRepeats } from '../requests/repeated-items.ts'
import type { Client } from '../security/client.ts'

export const permission: Permission = {
  inHandler: ['Describe Topic'],
  listed: eachId('Describe Group', 'groupId', ['groupIds', 'groups']),
}

/** Describes share groups: epochs, members, and the partitions of each (KIP-932). */
export default handler(
  shareGroupDescribe,
  [1, 1],
  ({ groupIds, includeAuthorizedOperations }, { client }, broker) => ({
    groups: withFewRepeats(groupIds).map(groupId => {
      const group = broker.groups.group(groupId, errorCode.GROUP_ID_NOT_FOUND)
      if (typeof group === 'number' && group !== errorCode.GROUP_ID_NOT_FOUND)
        return { groupId, errorCode: group }
      if (typeof group === 'number' || group.type !== 'share')
        return {
          groupId,
          errorCode: errorCode.GROUP_ID_NOT_FOUND,
          errorMessage: `Group ${groupId} is not a share group.`,
        }
      if ([...group.subscribedTopics()].some(name => !client.may('Describe', 'Topic', name)))
        return {
          groupId,
          errorCode: errorCode.TOPIC_AUTHORIZATION_FAILED,
          errorMessage: 'The group subscribes to topics that you are not authorized to describe.',
        }
      const operations = includeAuthorizedOperations ? operationsOf(client, groupId) : {}
      return { ...describe(group, broker), ...operations }
    }),
  }),
)

function operationsOf(client: Client, groupId: string) {
  return { authorizedOperations: client.operations('Group', groupId) }
}

function describe({ id: groupId, state: groupState, current }: LiveShareGroup, { metadata }: Broker) {
  return {
    groupId,
    groupState,
    errorCode: errorCode.NONE as number,
    groupEpoch: current.epoch,
    assignmentEpoch: current.targetEpoch,
    assignorName: 'simple',
    members: Array.from(current.members.values(), member => ({
      memberId: member.id,
      rackId: member.rackId,
      memberEpoch: member.epoch,
      clientId: member.clientId,
      clientHost: member.clientHost,
      subscribedTopicNames: member.topicNames,
      assignment: {
        topicPartitions: assignedTopics(member.assigned).flatMap(({ topicId, partitions }) => {
          const topicName = metadata.topicName(topicId)
          return topicName === null ? [] : [{ topicId, topicName, partitions }]
        }),
      },
    })),
  }
}
