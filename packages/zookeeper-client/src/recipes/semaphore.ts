import { abortable } from '../abortable.ts'
import type { ZooKeeper } from '../zookeeper.ts'
import { deadlineOf, Held, type WaitOptions } from './held.ts'
import { acquireLock } from './lock.ts'
import { createQueueNode, remove } from './queue-nodes.ts'

/**
 * A distributed semaphore: waits for one of `count` leases. All clients must pass the same count.
 *
 *     await using lease = await acquireLease(zk, '/leases/printer', 3)
 *
 * Compatible with Curator's `InterProcessSemaphoreV2`.
 */
export async function acquireLease(
  zk: ZooKeeper,
  path: string,
  count: number,
  options: WaitOptions = {},
): Promise<Held> {
  const signal = deadlineOf(options)
  const waiting = { ...(options.owner !== undefined && { owner: options.owner }), ...(signal && { signal }) }
  return abortable(zk, takeLease(zk, path, count, waiting), signal, lease => lease.release())
}

async function takeLease(zk: ZooKeeper, path: string, count: number, waiting: WaitOptions): Promise<Held> {
  // Only one client at a time waits for a lease, so clients get leases in the order of their requests.
  await using _ = await acquireLock(zk, `${path}/locks`, waiting)
  for (;;) {
    const node = await createQueueNode(zk, `${path}/leases`, 'lease-', waiting.owner ?? '')
    for await (const names of zk.followChildren(node.parent, waiting)) {
      if (!names?.includes(node.name)) break
      if (names.length <= count) return new Held(zk, node)
    }
    await remove(zk, node.path)
    waiting.signal?.throwIfAborted()
  }
}
