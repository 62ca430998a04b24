import { MalformedBytesError } from '@vivarium/bytes'
import { opCode, parentOf, pathProblem, permission, ustring } from '@vivarium/zookeeper-protocol'
import { isAllowed } from '../access/acl.ts'
import type { DataTree } from '../tree/data-tree.ts'
import type { WriteRequest } from './write-request.ts'

const onParent = (needed: number) => ({ needed, znodeOf: parentOf })
const onZnode = (needed: number) => ({ needed, znodeOf: (path: string) => path })

const rules: ReadonlyMap<number, { needed: number; znodeOf(path: string): string | null }> = new Map([
  [opCode.create, onParent(permission.CREATE)],
  [opCode.create2, onParent(permission.CREATE)],
  [opCode.createContainer, onParent(permission.CREATE)],
  [opCode.createTTL, onParent(permission.CREATE)],
  [opCode.delete, onParent(permission.DELETE)],
  [opCode.setData, onZnode(permission.WRITE)],
  [opCode.setACL, onZnode(permission.ADMIN)],
])

/**
 * Whether the ACLs in this server's tree forbid a write (`enableEagerACLCheck`). Such a write is rejected
 * without a transaction, so a client without permissions cannot keep the ensemble busy. All other checks are
 * left to the leader.
 */
export function isForbidden(tree: DataTree, request: WriteRequest, anySaslUser: string | null): boolean {
  const rule = rules.get(request.opCode)
  if (rule === undefined) return false
  let path: string
  try {
    // Each of these requests begins with its path.
    path = ustring.read(request.body.reader()) ?? ''
  } catch (error) {
    if (error instanceof MalformedBytesError) return false
    throw error
  }
  const guarded = pathProblem(path) === null ? rule.znodeOf(path) : null
  const node = guarded === null ? undefined : tree.nodes.get(guarded)
  return node !== undefined && !isAllowed(node.acl, rule.needed, request.identities, anySaslUser)
}
