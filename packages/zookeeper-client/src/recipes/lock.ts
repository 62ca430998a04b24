import type { ZooKeeper } from '../zookeeper.ts'
import { curatorLock, kazooLock, kazooReadLock } from './foreign-contenders.ts'
import { acquire, type Held, type WaitOptions } from './held.ts'
import { predecessor } from './queue-nodes.ts'

/**
 * Acquires a distributed exclusive lock. Clients get the lock in the order of their requests.
 *
 * Compatible with Curator's `InterProcessMutex`.
 *
 * @throws A DOMException named `TimeoutError` after `timeoutMs`, or the abort reason of `signal`.
 * @example
 * await using lock = await acquireLock(zk, '/locks/report')
 * await writeReport({ fencingToken: lock.token, signal: lock.workSignal })
 */
export function acquireLock(zk: ZooKeeper, path: string, options: WaitOptions = {}): Promise<Held> {
  return acquire(zk, path, curatorLock, options, predecessor(curatorLock, kazooLock, kazooReadLock))
}
