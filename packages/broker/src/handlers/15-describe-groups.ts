import { describeGroups, errorCode } from '@vivarium/kafka-protocol'
import type { AnyGroup } from '../groups/groups-of-partition.ts'
import { handler } from '../requests/handler.ts'
import { describeAll } from '../requests/long-lists.ts'
import { eachId, type Permission } from '../requests/permissions.ts'
import { withFewRepeats } from '../requests/repeated-items.ts'

export const permission: Permission = { listed: eachId('Describe Group', 'groupId', ['groups', 'groups']) }

/** The bits of Read, Delete and Describe, which are the operations on a group that Kafka 3.9 reports. */
const groupOperations = 0b1_0100_1000

/**
 * Describes groups: state, members, and the partitions assigned to each member.
 *
 *  v3   authorized operations on request (KIP-430)
 *  v6   tells clients that a group does not exist, or is of another type, instead of reporting it as Dead (KIP-1043)
 */
export default handler(
  describeGroups,
  [0, 6],
  async (request, { apiVersion, client }, broker) => ({
    groups: await describeAll(
      broker,
      { api: describeGroups, apiVersion, field: 'groups' },
      withFewRepeats(request.groups),
      groupId => {
        const operations =
          apiVersion >= 3 && request.includeAuthorizedOperations
            ? { authorizedOperations: client.operations('Group', groupId) & groupOperations }
            : {}
        const group = broker.groups.group(groupId, errorCode.GROUP_ID_NOT_FOUND)
        const none = {
          groupId,
          errorCode: errorCode.NONE as number,
          groupState: 'Dead',
          protocolType: '',
          protocolData: '',
          members: [],
        }
        // Newer clients first ask for groups with the consumer protocol, with ConsumerGroupDescribe.
        if (group === errorCode.GROUP_ID_NOT_FOUND || (typeof group === 'object' && group.type !== 'classic'))
          return { ...none, ...operations, ...(apiVersion >= 6 && notFound(groupId, group)) }
        if (typeof group === 'number') return { ...none, errorCode: group, groupState: '' }
        const isSettled = group.state === 'Stable'
        return {
          ...operations,
          groupId,
          errorCode: errorCode.NONE as number,
          groupState: group.state,
          protocolType: group.protocolType ?? '',
          protocolData: isSettled ? (group.protocol ?? '') : '',
          members: [...group.members].map(member => ({
            memberId: member.id,
            groupInstanceId: member.groupInstanceId,
            clientId: member.clientId,
            clientHost: member.clientHost,
            memberMetadata: isSettled ? group.metadataOf(member) : Buffer.alloc(0),
            memberAssignment: isSettled ? member.assignment : Buffer.alloc(0),
          })),
        }
      },
    ),
  }),
  { feature: 'group.version', otherwise: [0, 5] },
)

function notFound(groupId: string, group: AnyGroup | number) {
  const errorMessage =
    typeof group === 'number' ? `There is no group ${groupId}.` : `Group ${groupId} is not a classic group.`
  return { errorCode: errorCode.GROUP_ID_NOT_FOUND as number, errorMessage }
}
