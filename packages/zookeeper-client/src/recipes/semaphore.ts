import { checkNumber } from '../arguments.ts'
import { childPath } from '../subtrees.ts'
import type { ZooKeeper } from '../zookeeper.ts'
import { Held, type WaitOptions, waitToHold } from './held.ts'
import { acquireLock } from './lock.ts'
import { createQueueNode, isQueued } from './queue-nodes.ts'
import { removeOwn } from './znodes.ts'

/**
 * A distributed semaphore: waits for one of `count` leases. All clients must pass the same count.
 *
 * Compatible with Curator's `InterProcessSemaphoreV2`.
 *
 * @throws A DOMException named `TimeoutError` after `timeoutMs`, or the abort reason of `signal`.
 * @example await using lease = await acquireLease(zk, '/leases/printer', 3)
 */
export async function acquireLease(
  zk: ZooKeeper,
  path: string,
  count: number,
  options: WaitOptions = {},
): Promise<Held> {
  checkNumber(typeof count === 'string' ? Number(count) : count, 0, 'the count of leases')
  return await waitToHold(zk, path, options, async signal => {
    for (;;) {
      const lease = await tryForLease(zk, path, count, options.owner ?? '', signal)
      if (lease !== null) return lease
    }
  })
}

/**
 * Makes one attempt to acquire a lease. The client holds the semaphore's internal lock while it waits, so
 * that leases are granted in request order.
 *
 * If the client loses the lock, it deletes its lease znode and returns null. Otherwise two waiters could
 * count each other's znodes as leases and deadlock.
 */
async function tryForLease(
  zk: ZooKeeper,
  path: string,
  count: number,
  owner: string,
  signal: AbortSignal | undefined,
): Promise<Held | null> {
  await using lock = await acquireLock(zk, childPath(path, 'locks'), { owner, ...(signal && { signal }) })
  const node = await createQueueNode(zk, childPath(path, 'leases'), 'lease-', owner)
  const ended = signal === undefined ? lock.signal : AbortSignal.any([signal, lock.signal])
  let lease: Held | null = null
  try {
    for await (const names of zk.followChildren(node.parent, { signal: ended })) {
      if (names === null || !isQueued(zk, node, names)) break
      if (names.length > count) continue
      lease = new Held(zk, node)
      break
    }
    return lease
  } finally {
    if (lease === null) await removeOwn(zk, node.path)
  }
}
