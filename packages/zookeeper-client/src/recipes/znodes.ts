// Znode operations that the recipes share. The recipes use the same znode layout as Apache Curator, so that
// Java and TypeScript applications can work together. As in Curator, missing parents are created as container
// znodes, which ZooKeeper deletes once they are empty.
import { errorCode, parentOf } from '@vivarium/zookeeper-protocol'
import { hasQuorum, ignore, isCode, isOver, persist } from '../persist.ts'
import { missingChroot } from '../subtrees.ts'
import type { ZooKeeper } from '../zookeeper.ts'

/**
 * Creates an empty znode and its missing parents, unless the znode exists. Retries after a lost connection.
 */
export async function ensure(zk: ZooKeeper, path: string, mode: 'persistent' | 'container'): Promise<void> {
  await persist(zk, () => zk.create(path, null, { mode, parents: 'container', isOfRecipe: true })).catch(
    ignore(errorCode.NODEEXISTS),
  )
}

/** Creates the missing parents of a znode. A missing chroot is an error. */
export async function ensureParent(zk: ZooKeeper, path: string): Promise<void> {
  const parent = parentOf(path) ?? '/'
  if (parent !== '/') return await ensure(zk, parent, 'container')
  if ((await persist(zk, () => zk.exists('/'))) === null) throw missingChroot(path)
}

/**
 * Deletes an ephemeral znode whose name is unique to this client, and retries after a lost connection. Also
 * succeeds if the session has ended, because the server then deletes the znode itself.
 */
export async function removeOwn(zk: ZooKeeper, path: string): Promise<void> {
  for (;;) {
    try {
      return await persist(zk, () => zk.delete(path))
    } catch (error) {
      if (isCode(error, errorCode.NONODE) || isOver(zk)) return
      if (!isCode(error, errorCode.NOTREADONLY)) throw error
      if (!hasQuorum(zk)) await nextState(zk)
    }
  }
}

function nextState(zk: ZooKeeper): Promise<void> {
  return new Promise(resolve => {
    const stopListening = zk.onState(() => {
      stopListening()
      resolve()
    })
  })
}

/** Names of the children; an empty list if the parent does not exist. */
export async function namesBelow(zk: ZooKeeper, parent: string): Promise<string[]> {
  const found = await persist(zk, () => zk.getChildren(parent)).catch(ignore(errorCode.NONODE))
  return found?.children ?? []
}

/**
 * Waits until the client's server has caught up with the leader. A lagging follower may even lack this
 * client's own write, if the reply to that write was lost. Does nothing on a read-only server, which has no
 * leader.
 */
export async function catchUp(zk: ZooKeeper): Promise<void> {
  await persist(zk, () => zk.sync()).catch(ignore(errorCode.NOTREADONLY))
}

/**
 * Returns a random UUID in the standard 36-character form. Curator relies on that length when it parses znode
 * names such as `_c_<uuid>-lock-0000000001`.
 */
export function uniqueId(zk: ZooKeeper): string {
  const bytes = Buffer.from(zk.runtime.random.bytes(16))
  // These bits mark version 4 and the variant of RFC 9562.
  bytes[6] = 0x40 | (bytes[6]! & 0x0f)
  bytes[8] = 0x80 | (bytes[8]! & 0x3f)
  return bytes.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
}

/**
 * Waits until a znode is changed or deleted, the client's state changes, or the signal aborts. If `czxid` is
 * given and the znode has a different czxid, the znode has been recreated, so the original znode is reported
 * as gone.
 */
export async function untilChanged(
  zk: ZooKeeper,
  path: string,
  signal: AbortSignal | undefined,
  czxid?: bigint,
): Promise<'is gone' | 'may exist'> {
  const { promise: changed, resolve: wake } = Promise.withResolvers<unknown>()
  const stopListening = zk.onState(wake)
  signal?.addEventListener('abort', wake)
  try {
    // Use `getData` rather than `exists`. If the znode is already gone, `exists` would leave a watch on the
    // server that never fires.
    const found = await persist(zk, () => zk.getData(path, { watch: wake })).catch(ignore(errorCode.NONODE))
    if (found === undefined || (czxid !== undefined && found.stat.czxid !== czxid)) return 'is gone'
    if (!signal?.aborted) await changed
    return 'may exist'
  } finally {
    stopListening()
    signal?.removeEventListener('abort', wake)
    zk.forgetWatches(path, wake)
  }
}
