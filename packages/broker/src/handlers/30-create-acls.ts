import type { CreateAclsRequest } from '@vivarium/kafka-protocol'
import { createAcls, errorCode } from '@vivarium/kafka-protocol'
import { TooLargeForZooKeeperError } from '../metadata/limits.ts'
import { handler } from '../requests/handler.ts'
import type { Permission } from '../requests/permissions.ts'
import { isSameEntry, readCreation, securityDisabled } from '../security/acls/acl-requests.ts'

export const permission: Permission = {
  needs: ['Alter Cluster'],
  refuse: ({ creations }: CreateAclsRequest, code) => ({
    results: creations.map(() => ({ errorCode: code })),
  }),
}

/** Adds ACLs. Any broker accepts it and writes to ZooKeeper itself. */
export default handler(createAcls, [0, 3], async (request, _context, { security: { authorizer } }) => {
  const results = []
  for (const creation of request.creations) {
    const acl = authorizer === null ? securityDisabled : readCreation(creation)
    if ('errorCode' in acl) {
      results.push(acl)
      continue
    }
    try {
      await authorizer!.change(acl.pattern, entries => [
        ...entries.filter(entry => !isSameEntry(entry, acl.entry)),
        acl.entry,
      ])
      results.push({ errorCode: errorCode.NONE, errorMessage: null })
    } catch (error) {
      if (!(error instanceof TooLargeForZooKeeperError)) throw error
      results.push({ errorCode: errorCode.INVALID_REQUEST, errorMessage: error.message })
    }
  }
  return { results }
})
