// Asks a server whether it would carry out a write, so that a job can refuse before it has changed anything.
import { randomUUID } from 'node:crypto'
import { readAhead } from '@vivarium/platform/internal/base'
import { errorCode, type Operation, type ZooKeeper, ZooKeeperError } from '@vivarium/zookeeper-client'
import { type Acl, parentOf, permission } from '@vivarium/zookeeper-protocol'
import { ifDenied, ifMissing } from './paths.ts'

/**
 * Tries an operation in a multi whose last check fails, so that nothing is written. Returns the error with
 * which the server would refuse it, or null. A missing znode is no refusal.
 */
export async function rehearse(zk: ZooKeeper, operation: Operation): Promise<ZooKeeperError | null> {
  try {
    await zk.multi([operation, { op: 'check', path: `/${randomUUID()}`, version: 0 }])
    return null
  } catch (error) {
    if (!(error instanceof ZooKeeperError)) throw error
    if (error.code === errorCode.NONODE) return null
    const refusals: number[] = [
      errorCode.NOAUTH,
      errorCode.INVALIDACL,
      errorCode.NOTEMPTY,
      errorCode.BADARGUMENTS,
    ]
    if (refusals.includes(error.code)) return error
    throw error
  }
}

/** Returns those of `paths` that this session may not delete, because the ACL of their parent forbids it. */
export async function undeletableAmong(zk: ZooKeeper, paths: readonly string[]): Promise<string[]> {
  const families = Map.groupBy(
    paths.filter(path => path !== '/'),
    path => parentOf(path)!,
  )
  // A rehearsal is a failed write in the server's logs, so there is only one for each ACL.
  const isDeniedBy = new Map<string, boolean>()
  const denied: string[] = []
  const aclOf = (parent: string) => zk.getAcl(parent).catch(ifMissing).catch(ifDenied)
  for await (const [parent, found] of readAhead([...families.keys()], aclOf)) {
    if (found?.acl.some(letsAnyoneDelete)) continue
    const children = families.get(parent)!
    // ACLs whose password hashes are hidden may differ although they look alike.
    const key =
      found === null || found.acl.some(({ id }) => id.id?.endsWith(':x')) ? parent : JSON.stringify(found.acl)
    if (!isDeniedBy.has(key))
      isDeniedBy.set(
        key,
        (await rehearse(zk, { op: 'delete', path: children[0]! }))?.code === errorCode.NOAUTH,
      )
    if (isDeniedBy.get(key)) for (const child of children) denied.push(child)
  }
  return denied
}

function letsAnyoneDelete({ perms, id }: Acl): boolean {
  return id.scheme === 'world' && (perms & permission.DELETE) !== 0
}
