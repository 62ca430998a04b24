import { reportIfBug } from '@vivarium/platform/internal/base'
import { errorCode } from '@vivarium/zookeeper-protocol'
import { abortable, signalOf } from '../abortable.ts'
import { checkPath } from '../arguments.ts'
import { ignore, isCode, persist } from '../persist.ts'
import { childPath } from '../subtrees.ts'
import type { ZooKeeper } from '../zookeeper.ts'
import { isBookkeeping } from './bookkeeping.ts'
import { commitOnce, UnknownOutcomeError } from './receipts.ts'
import { ensure } from './znodes.ts'

const itemPrefix = 'qn-'

/**
 * Appends an item to a queue, exactly once even across a failover. A ZooKeeper queue suits hundreds of items;
 * use a Kafka topic for larger volumes.
 *
 * Compatible with Curator's `SimpleDistributedQueue`.
 *
 * @throws {ZooKeeperError} CONNECTIONLOSS if no server is reachable for a whole session timeout. If the error
 *   is an UnknownOutcomeError, the item may or may not be in the queue.
 * @example await addToQueue(zk, '/queues/mails', 'hello')
 */
export async function addToQueue(zk: ZooKeeper, path: string, item: Buffer | string): Promise<void> {
  // An empty path is accepted, and means the root znode.
  if (path === '') return await addToQueue(zk, '/', item)
  checkPath(path)
  const operations = [
    { op: 'create', path: childPath(path, itemPrefix), data: item, mode: 'persistent-sequential' },
  ] as const
  for (;;) {
    try {
      if (await commitOnce(zk, { path, operations, timeoutMs: zk.sessionTimeoutMs })) return
    } catch (error) {
      if (!isCode(error, errorCode.NONODE)) throw error
      // The queue znode must be persistent. The server deletes an empty container znode, which resets the
      // sequence numbers. Item names would then be reused, and a slow consumer could delete a new item that
      // it has never read.
      await ensure(zk, path, 'persistent')
    }
  }
}

/**
 * Removes and yields the items of a queue, oldest first, and then waits for new items. Each item goes to only
 * one client, even across a failover. If that client crashes before processing the item, the item is lost.
 *
 * @throws {UnknownOutcomeError} If the connection broke while an item was being removed, and the client
 *   cannot find out which client got the item. The error's `item` property holds the item.
 * @example for await (const item of takeFromQueue(zk, '/queues/mails')) console.log(item.toString())
 */
export async function* takeFromQueue(
  zk: ZooKeeper,
  path: string,
  options: { signal?: AbortSignal } = {},
): AsyncGenerator<Buffer, void, void> {
  const signal = signalOf(zk, 'takeFromQueue', options)
  const hasEnded = () => signal?.aborted === true || zk.state === 'closed'
  for await (const names of zk.followChildren(path, signal && { signal }))
    for (const name of (names ?? []).sort()) {
      if (hasEnded()) return
      if (isBookkeeping(name)) continue
      if (!name.startsWith(itemPrefix)) {
        zk.runtime.log.warnOnce(
          `the queue ${path} skips ${name}, because the names of items begin with ${itemPrefix}`,
        )
        continue
      }
      let item: Buffer | null
      try {
        item = await take(zk, path, childPath(path, name), signal)
      } catch (error) {
        if (hasEnded() && !(error instanceof UnknownOutcomeError)) return
        throw error
      }
      if (item !== null) yield item
    }
}

/** Removes an item from the queue, and returns its data. Returns null if another client was faster. */
async function take(
  zk: ZooKeeper,
  queue: string,
  path: string,
  signal: AbortSignal | undefined,
): Promise<Buffer | null> {
  const read = () => zk.getData(path).catch(ignore(errorCode.NONODE))
  for (;;) {
    const found = await abortable(zk, persist(zk, read), signal)
    if (found === undefined || signal?.aborted) return null
    // Read the item again, pipelined with the deletion, to get the data of the znode that is really deleted.
    // If Curator created the queue, the queue is a container znode. The server deletes such a znode when it
    // is empty, and the item names then start over. So if this process was paused after the first read,
    // `path` may now be a newer item. The second read sees the newer item, unless this client's server has
    // not yet applied its creation. If the second read fails, use the data from the first read.
    const latest = read().catch(error => void reportIfBug(error))
    const dataOfItem = async () => ((await latest) ?? found).data ?? Buffer.alloc(0)
    try {
      const isUntouched = async () => (await zk.exists(path))?.czxid === found.stat.czxid
      const operations = [{ op: 'delete', path }] as const
      if (await commitOnce(zk, { path: queue, operations, isUntouched, signal })) return await dataOfItem()
    } catch (error) {
      if (isCode(error, errorCode.NONODE)) return null
      if (error instanceof UnknownOutcomeError) error.item = await dataOfItem()
      throw error
    }
  }
}
