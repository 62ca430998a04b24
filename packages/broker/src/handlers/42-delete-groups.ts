import { deleteGroups } from '@vivarium/kafka-protocol'
import { handler } from '../requests/handler.ts'
import { eachId, type Permission } from '../requests/permissions.ts'
import { nextTurn } from '../requests/turns.ts'

export const permission: Permission = {
  listed: eachId('Delete Group', 'groupId', ['groupsNames', 'results']),
}

/** Deletes groups that have no members, together with their committed offsets. */
/** The number of groups and offsets whose tombstones are written in one turn. */
const recordsPerTurn = 1_000

export default handler(deleteGroups, [0, 2], async (request, _context, { clock, groups }) => {
  const deleteOne = async (groupId: string) => ({ groupId, errorCode: await groups.deleteGroup(groupId) })
  const results = []
  const pending = []
  let recordCount = 0
  for (const groupId of request.groupsNames) {
    if (recordCount >= recordsPerTurn) {
      recordCount = 0
      results.push(...(await Promise.all(pending.splice(0))))
      await nextTurn(clock)
    }
    recordCount += 1 + groups.offsetCountOf(groupId)
    pending.push(deleteOne(groupId))
  }
  return { results: [...results, ...(await Promise.all(pending))] }
})
