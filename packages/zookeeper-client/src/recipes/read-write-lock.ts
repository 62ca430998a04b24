import type { ZooKeeper } from '../zookeeper.ts'
import { kazooLock, kazooReadLock } from './foreign-contenders.ts'
import { acquire, type Held, type WaitOptions } from './held.ts'
import { inOrder, predecessor } from './queue-nodes.ts'

const reading = '__READ__'
const writing = '__WRIT__'
const writers = [writing, kazooLock]

/**
 * Acquires a shared lock: waits until there is no writer. Any number of clients can read at the same time.
 *
 * Compatible with Curator's `InterProcessReadWriteLock`.
 *
 * @throws A DOMException named `TimeoutError` after `timeoutMs`, or the abort reason of `signal`.
 * @example await using lock = await acquireReadLock(zk, '/locks/catalogue')
 */
export function acquireReadLock(zk: ZooKeeper, path: string, options: WaitOptions = {}): Promise<Held> {
  return acquire(zk, path, reading, options, (names, own) => {
    const sorted = inOrder(names, reading, ...writers)
    return sorted.slice(0, sorted.indexOf(own)).find(name => !name.includes(reading)) ?? null
  })
}

/**
 * Acquires an exclusive lock: waits until there are no readers and no writer.
 *
 * @throws A DOMException named `TimeoutError` after `timeoutMs`, or the abort reason of `signal`.
 * @example await using lock = await acquireWriteLock(zk, '/locks/catalogue')
 */
export function acquireWriteLock(zk: ZooKeeper, path: string, options: WaitOptions = {}): Promise<Held> {
  return acquire(zk, path, writing, options, predecessor(reading, kazooReadLock, ...writers))
}
