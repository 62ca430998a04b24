import type { DeleteAclsRequest } from '@vivarium/kafka-protocol'
import { deleteAcls, errorCode } from '@vivarium/kafka-protocol'
import { handler } from '../requests/handler.ts'
import type { Permission } from '../requests/permissions.ts'
import { isSameEntry, matchingAcls, securityDisabled } from '../security/acls/acl-requests.ts'

export const permission: Permission = {
  needs: ['Alter Cluster'],
  refuse: ({ filters }: DeleteAclsRequest, code) => ({
    filterResults: filters.map(() => ({ errorCode: code })),
  }),
}

/**
 * Deletes the ACLs that match the request's filters, and returns them. Any broker accepts this request, and
 * writes to ZooKeeper directly.
 */
export default handler(deleteAcls, [0, 3], async (request, _context, { security: { authorizer } }) => {
  await authorizer?.catchUp()
  const filterResults = []
  for (const filter of request.filters) {
    if (authorizer === null) {
      filterResults.push({ ...securityDisabled, matchingAcls: [] })
      continue
    }
    const found = [...matchingAcls(authorizer.all(), filter)]
    for (const { pattern, entry } of found)
      await authorizer.change(pattern, entries => entries.filter(existing => !isSameEntry(existing, entry)))
    const fine = { errorCode: errorCode.NONE as number, errorMessage: null }
    filterResults.push({ ...fine, matchingAcls: found.map(acl => ({ ...acl, ...fine })) })
  }
  return { filterResults }
})
