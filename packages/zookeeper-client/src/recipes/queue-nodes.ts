import { randomUUID } from 'node:crypto'
import { errorCode } from '@vivarium/zookeeper-protocol'
import { ignore, isCode, isOver, persist } from '../persist.ts'
import type { ZooKeeper } from '../zookeeper.ts'

// Znodes are laid out as in Apache Curator's recipes, so that Java and TypeScript programs can share them.

/** Creates a znode and its missing parents as containers, which ZooKeeper deletes once they are empty again. */
export async function createBelowContainers(
  zk: ZooKeeper,
  path: string,
  data: Buffer | string | null,
  mode: 'persistent' | 'persistent-sequential' | 'ephemeral' | 'ephemeral-sequential' | 'container',
): Promise<{ path: string; czxid: bigint }> {
  for (;;) {
    const created = await zk.create(path, data, { mode }).catch(ignore(errorCode.NONODE))
    if (created !== undefined) return { path: created.path, czxid: created.stat.czxid }
    const parent = path.slice(0, path.lastIndexOf('/'))
    await createBelowContainers(zk, parent, null, 'container').catch(ignore(errorCode.NODEEXISTS))
  }
}

/** Creates a znode unless it exists. Survives lost connections. */
export async function ensure(zk: ZooKeeper, path: string, data: Buffer | string | null): Promise<void> {
  await persist(zk, () => createBelowContainers(zk, path, data, 'persistent')).catch(
    ignore(errorCode.NODEEXISTS),
  )
}

/** Deletes a znode if it exists. Survives lost connections. A client whose session has ended has no ephemeral znodes any more. */
export async function remove(zk: ZooKeeper, path: string): Promise<void> {
  try {
    await persist(zk, () => zk.delete(path))
  } catch (error) {
    if (!isCode(error, errorCode.NONODE) && !isOver(zk)) throw error
  }
}

/** A client's node in a wait queue: an ephemeral sequential znode. */
export interface QueueNode {
  parent: string
  name: string
  path: string
  /** Increases from node to node. */
  czxid: bigint
}

/**
 * Joins the queue below `parent`. The name contains a unique id, so that the client finds the znode again if the connection
 * broke after its creation.
 */
export async function createQueueNode(
  zk: ZooKeeper,
  parent: string,
  kind: string,
  data: string,
): Promise<QueueNode> {
  const id = `_c_${randomUUID()}-`
  for (;;) {
    try {
      const { path, czxid } = await createBelowContainers(
        zk,
        `${parent}/${id}${kind}`,
        data,
        'ephemeral-sequential',
      )
      return { parent, name: path.slice(parent.length + 1), path, czxid }
    } catch (error) {
      if (!isCode(error, errorCode.CONNECTIONLOSS) || isOver(zk)) throw error
    }
    await zk.connected()
    const name = (await namesBelow(zk, parent)).find(one => one.startsWith(id))
    const stat = name === undefined ? null : await persist(zk, () => zk.exists(`${parent}/${name}`))
    if (name !== undefined && stat !== null)
      return { parent, name, path: `${parent}/${name}`, czxid: stat.czxid }
  }
}

/** Names of the children; an empty list if the parent does not exist. */
export async function namesBelow(zk: ZooKeeper, parent: string): Promise<string[]> {
  const found = await persist(zk, () => zk.getChildren(parent)).catch(ignore(errorCode.NONODE))
  return found?.children ?? []
}

/** Sorts queue nodes by their sequence numbers, which follow one of the `kinds` in their names. */
export function inOrder(names: readonly string[], ...kinds: readonly string[]): string[] {
  const numberOf = (name: string) => {
    const kind = kinds.find(one => name.includes(one))
    return kind === undefined ? name : name.slice(name.lastIndexOf(kind) + kind.length)
  }
  return [...names].sort((a, b) => (numberOf(a) < numberOf(b) ? -1 : 1))
}

/** Returns the `blocker` of an exclusive holder: the node just before its own. */
export function predecessor(...kinds: readonly string[]) {
  return (names: readonly string[], own: string): string | null => {
    const sorted = inOrder(names, ...kinds)
    return sorted[sorted.indexOf(own) - 1] ?? null
  }
}

/**
 * Waits for a queue node's turn. From the names of all nodes, `blocker` picks the one to wait for, or null if it is this node's
 * turn. Returns false if the node has disappeared because the session expired.
 */
export async function awaitTurn(
  zk: ZooKeeper,
  node: QueueNode,
  blocker: (names: readonly string[]) => string | null,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  for (;;) {
    signal?.throwIfAborted()
    const names = await namesBelow(zk, node.parent)
    if (!names.includes(node.name)) return false
    const before = blocker(names)
    if (before === null) return true
    await untilChanged(zk, `${node.parent}/${before}`, signal)
  }
}

/** Waits until a znode has changed or been deleted. Also returns when the state of the client has changed. */
async function untilChanged(zk: ZooKeeper, path: string, signal: AbortSignal | undefined): Promise<void> {
  const { promise: changed, resolve: wake } = Promise.withResolvers<unknown>()
  const stopListening = zk.onState(wake)
  signal?.addEventListener('abort', wake)
  try {
    // Not `exists`, which would leave a watch for a znode that is never created again.
    await persist(zk, () => zk.getData(path, { watch: wake }))
    if (!signal?.aborted) await changed
  } catch (error) {
    ignore(errorCode.NONODE)(error)
  } finally {
    stopListening()
    signal?.removeEventListener('abort', wake)
  }
}
