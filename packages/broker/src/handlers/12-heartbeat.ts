import { errorCode, heartbeat } from '@vivarium/kafka-protocol'
import { handler } from '../requests/handler.ts'
import type { Permission } from '../requests/permissions.ts'

export const permission: Permission = { needs: ['Read Group'] }

/** Keeps a member's session alive, and tells the member if it must rejoin. */
export default handler(
  heartbeat,
  [0, 4],
  ({ groupId, memberId, groupInstanceId, generationId }, _context, broker) => {
    const group = broker.groups.kinds.classic(groupId, errorCode.UNKNOWN_MEMBER_ID)
    if (typeof group !== 'number')
      return {
        errorCode: group.heartbeat(memberId, groupInstanceId, generationId, broker.clock.monotonicMs()),
      }
    // Members carry on while the group is being loaded.
    return { errorCode: group === errorCode.COORDINATOR_LOAD_IN_PROGRESS ? errorCode.NONE : group }
  },
)
