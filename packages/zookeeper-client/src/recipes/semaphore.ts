import { abortable } from '../abortable.ts'
import type { ZooKeeper } from '../zookeeper.ts'
import { deadlineOf, Held, type WaitOptions } from './held.ts'
import { acquireLock } from './lock.ts'
import { remove, takePlace } from './places.ts'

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
    const place = await takePlace(zk, `${path}/leases`, 'lease-', waiting.owner ?? '')
    for await (const names of zk.followChildren(place.parent, waiting)) {
      if (!names?.includes(place.name)) break
      if (names.length <= count) return new Held(zk, place)
    }
    await remove(zk, place.path)
    waiting.signal?.throwIfAborted()
  }
}
