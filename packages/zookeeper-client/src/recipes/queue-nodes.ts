// The wait queue that locks, leases and elections are built on. Each waiter creates an ephemeral sequential
// znode, and the lowest sequence number is served first.

import { errorCode, ZooKeeperError } from '@vivarium/zookeeper-protocol'
import { describeSequence, lastSequenceNumber, sequenceRemedy } from '@vivarium/zookeeper-protocol/internal'
import { isCode, persist, recover } from '../persist.ts'
import { OversizedRequestError } from '../request-size.ts'
import { childPath } from '../subtrees.ts'
import type { ZooKeeper } from '../zookeeper.ts'
import { catchUp, namesBelow, removeOwn, uniqueId, untilChanged } from './znodes.ts'

/** A client's node in a wait queue: an ephemeral sequential znode. */
export interface QueueNode {
  parent: string
  name: string
  path: string
  /** Increases from node to node. */
  czxid: bigint
  /**
   * The session that owns the znode; defaults to the client's current session. The owner matters because a
   * znode can stay visible briefly after its session has expired.
   */
  sessionId?: bigint
}

/**
 * Creates this client's znode in the wait queue under `parent`. Rejects if the parent has run out of sequence
 * numbers, because two waiters with the same number could each find that they are first.
 */
export async function createQueueNode(
  zk: ZooKeeper,
  parent: string,
  kind: string,
  data: string,
): Promise<QueueNode> {
  const node = await createOnce(zk, parent, kind, data)
  const number = Number(node.name.slice(node.name.lastIndexOf(kind) + kind.length))
  // Apache's servers give negative numbers to further creates that arrive together with the last one.
  if (number >= 0 && number < lastSequenceNumber) return node
  await removeOwn(zk, node.path)
  const detail = `it ${describeSequence(lastSequenceNumber)}. Fix: ${sequenceRemedy}`
  throw new ZooKeeperError(errorCode.BADARGUMENTS, parent, { detail })
}

/**
 * The znode's name contains a unique id, so that the client can find the znode if the reply to the create
 * request is lost. A blind retry would create a duplicate, which would wait forever behind the original.
 */
async function createOnce(zk: ZooKeeper, parent: string, kind: string, data: string): Promise<QueueNode> {
  const prefix = `_c_${uniqueId(zk)}-${kind}`
  const nodeOf = (path: string, stat: { czxid: bigint; ephemeralOwner: bigint }): QueueNode => ({
    parent,
    name: path.slice(path.lastIndexOf('/') + 1),
    path,
    czxid: stat.czxid,
    sessionId: stat.ephemeralOwner,
  })
  for (;;) {
    try {
      const options = { mode: 'ephemeral-sequential', parents: 'container', isOfRecipe: true } as const
      const { path, stat } = await zk.create(childPath(parent, prefix), data, options)
      return nodeOf(path, stat)
    } catch (error) {
      if (error instanceof OversizedRequestError) throw error
      await recover(zk, error)
      if (!isCode(error, errorCode.CONNECTIONLOSS)) continue
    }
    await catchUp(zk)
    for (const name of await namesBelow(zk, parent)) {
      if (!name.startsWith(prefix)) continue
      const stat = await persist(zk, () => zk.exists(childPath(parent, name)))
      if (stat?.ephemeralOwner === zk.sessionId) return nodeOf(childPath(parent, name), stat)
    }
  }
}

/**
 * Sorts the names of queue znodes by sequence number. A name must end with one of the `kinds` (such as
 * `lock-`) followed by a number. Other names, such as the parent znode of a nested lock, are omitted.
 */
export function inOrder(names: readonly string[], ...kinds: readonly string[]): string[] {
  const pattern = new RegExp(`(?:${kinds.join('|')})(-?\\d+)$`)
  const numbered = names.flatMap(name => {
    const number = pattern.exec(name)?.[1]
    return number === undefined ? [] : [{ name, number }]
  })
  // Compare the sequence numbers as strings, as Curator does, because all clients must agree on the order.
  numbered.sort((a, b) => Number(a.number > b.number) - Number(a.number < b.number))
  return numbered.map(({ name }) => name)
}

/**
 * Returns the `blocker` function for an exclusive lock: each waiter waits for the znode directly before its
 * own znode in the queue.
 */
export function predecessor(...kinds: readonly string[]) {
  return (names: readonly string[], own: string): string | null => {
    const sorted = inOrder(names, ...kinds)
    return sorted[sorted.indexOf(own) - 1] ?? null
  }
}

export function isOfCurrentSession(zk: ZooKeeper, { sessionId = zk.sessionId }: QueueNode): boolean {
  return sessionId === zk.sessionId
}

/**
 * Whether `node` is still in the queue: its name is in `names`, and it belongs to the client's current
 * session.
 */
export function isQueued(zk: ZooKeeper, node: QueueNode, names: readonly string[] | null): boolean {
  return isOfCurrentSession(zk, node) && names?.includes(node.name) === true
}

/**
 * Waits until no other znode in the queue blocks `node`. `blocker` receives the names of all queued znodes,
 * and returns the name to wait for, or null if the wait is over. Returns false if `node` has disappeared,
 * because its session expired or an operator deleted it.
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
    if (!isQueued(zk, node, names)) return false
    const before = blocker(names)
    if (before === null) return true
    await untilChanged(zk, childPath(node.parent, before), signal)
  }
}
