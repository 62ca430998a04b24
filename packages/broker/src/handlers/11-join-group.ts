import { errorCode, joinGroup } from '@vivarium/kafka-protocol'
import type { JoinResult } from '../groups/membership.ts'
import { handler } from '../requests/handler.ts'
import type { Permission } from '../requests/permissions.ts'

export const permission: Permission = { needs: ['Read Group'] }

/**
 * Adds a member to its group. The response waits until all members have joined, or the rebalance times out.
 *
 *  v0   has one timeout, for both session and rebalance
 *  v4   a new member first gets its id, and rejoins with it (KIP-394)
 *  v5   supports static members (KIP-345)
 *  v9   a restarted static leader may skip the assignment (KIP-814)
 */
export default handler(joinGroup, [0, 9], async (request, { apiVersion, clientId, clientHost }, broker) => {
  const group = broker.groups.kinds.classicToJoin(request)
  const result: JoinResult =
    typeof group === 'number'
      ? {
          errorCode: group,
          generationId: -1,
          protocolType: null,
          protocolName: null,
          leader: '',
          memberId: request.memberId,
          skipAssignment: false,
          members: [],
        }
      : await new Promise(resolve =>
          group.join(
            {
              memberId: request.memberId,
              groupInstanceId: request.groupInstanceId,
              clientId,
              clientHost: `/${clientHost}`,
              sessionTimeoutMs: request.sessionTimeoutMs,
              rebalanceTimeoutMs:
                request.rebalanceTimeoutMs < 0 ? request.sessionTimeoutMs : request.rebalanceTimeoutMs,
              protocolType: request.protocolType,
              // Copy the metadata, because a view of the request's buffer would keep the whole request in
              // memory for as long as the generation lasts.
              protocols: request.protocols.map(({ name, metadata }) => ({
                name,
                metadata: Buffer.from(metadata),
              })),
              canLearnId: apiVersion >= 4,
              canSkipAssignment: apiVersion >= 9,
            },
            broker.clock.monotonicMs(),
            resolve,
          ),
        )
  const isNullable = apiVersion >= 7
  return {
    ...result,
    protocolName: result.protocolName ?? (isNullable ? null : ''),
    skipAssignment: apiVersion >= 9 && result.skipAssignment,
    errorCode:
      result.errorCode === errorCode.FENCED_INSTANCE_ID && apiVersion < 5
        ? errorCode.UNKNOWN_MEMBER_ID
        : result.errorCode,
  }
})
