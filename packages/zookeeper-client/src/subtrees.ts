// Operations on whole subtrees. These operations take several requests and are not atomic, so other clients
// can interfere.
import { type Acl, errorCode, parentOf, ZooKeeperError } from '@vivarium/zookeeper-protocol'
import { ignore, isCode } from './persist.ts'
import type { ZooKeeper } from './zookeeper.ts'

/** Number of requests that the client pipelines when it reads or deletes many znodes. */
export const batchSize = 500

/**
 * Maximum number of attempts when other clients concurrently delete a new parent znode, or add children to a
 * subtree that is being deleted.
 */
const maxAttempts = 20

export function childPath(parent: string, name: string): string {
  return parent === '/' ? `/${name}` : `${parent}/${name}`
}

/**
 * Runs the `create` callback. If the callback fails because parents of `path` are missing, creates empty
 * parents and retries.
 */
export async function withParents<T>(
  zk: ZooKeeper,
  path: string,
  options: {
    mode: 'persistent' | 'container'
    acl?: readonly Acl[] | undefined
    isOfRecipe?: boolean | undefined
  },
  create: () => Promise<T>,
): Promise<T> {
  const parent = parentOf(path) ?? '/'
  for (let attempt = 1; ; attempt++) {
    try {
      return await create()
    } catch (error) {
      if (!isCode(error, errorCode.NONODE) || attempt === maxAttempts) throw error
      if (parent === '/') throw missingChroot(path)
    }
    // NODEEXISTS means that another client created the parent first. The loop also retries if the server
    // deletes an empty container parent in the meantime.
    await withParents(zk, parent, options, () => zk.create(parent, null, options)).catch(
      ignore(errorCode.NODEEXISTS),
    )
  }
}

export function missingChroot(path: string): ZooKeeperError {
  return new ZooKeeperError(errorCode.NONODE, path, {
    detail: 'the chroot of the connect string does not exist; create it with a client without a chroot',
  })
}

/**
 * Deletes a znode and its descendants, deepest first. Ignores znodes that other clients delete concurrently.
 */
export async function deleteSubtree(zk: ZooKeeper, path: string): Promise<void> {
  for (let attempt = 1; attempt <= maxAttempts; attempt++) {
    const listed = await zk.getChildren(path).catch(ignore(errorCode.NONODE))
    if (listed === undefined) return
    for (let at = 0; at < listed.children.length; at += batchSize) {
      const paths = listed.children.slice(at, at + batchSize).map(name => childPath(path, name))
      // Try to delete each child before listing its children. Most znodes are leaves, so this saves a request
      // for each.
      const areDeleted = await Promise.all(paths.map(child => deleteIfLeaf(zk, child)))
      for (const [index, child] of paths.entries()) if (!areDeleted[index]) await deleteSubtree(zk, child)
    }
    if (await deleteIfLeaf(zk, path)) return
  }
  throw new ZooKeeperError(errorCode.NOTEMPTY, path, { detail: 'other clients keep creating children' })
}

/** Returns false if the znode has children. */
async function deleteIfLeaf(zk: ZooKeeper, path: string): Promise<boolean> {
  try {
    await zk.delete(path)
  } catch (error) {
    if (isCode(error, errorCode.NOTEMPTY)) return false
    if (!isCode(error, errorCode.NONODE)) throw error
  }
  return true
}
