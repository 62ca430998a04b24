import { errorCode } from '@vivarium/zookeeper-protocol'
import { ignore, persist } from '../persist.ts'
import type { ZooKeeper } from '../zookeeper.ts'
import { createBelowContainers, inOrder } from './queue-nodes.ts'

const kind = 'qn-'

/**
 * Puts an item at the end of a queue. Use it for hundreds of items; a Kafka topic is made for millions. If the connection breaks
 * before the response, it rejects with CONNECTIONLOSS, and the item may or may not be in the queue.
 *
 *     await addToQueue(zk, '/queues/mails', 'hello')
 *
 * Compatible with Curator's `SimpleDistributedQueue`.
 */
export async function addToQueue(zk: ZooKeeper, path: string, item: Buffer | string): Promise<void> {
  await createBelowContainers(zk, `${path}/${kind}`, item, 'persistent-sequential')
}

/**
 * Takes items out of a queue, oldest first, and waits for more. Each item goes to one client. If that client crashes before it has
 * processed the item, the item is lost.
 *
 *     for await (const item of takeFromQueue(zk, '/queues/mails')) await send(item.toString())
 */
export async function* takeFromQueue(
  zk: ZooKeeper,
  path: string,
  options: { signal?: AbortSignal } = {},
): AsyncGenerator<Buffer, void, void> {
  for await (const names of zk.followChildren(path, options))
    for (const name of inOrder(names ?? [], kind)) {
      if (options.signal?.aborted) return
      // Another client may win the race.
      const item = await take(zk, `${path}/${name}`).catch(ignore(errorCode.NONODE))
      if (item !== undefined) yield item
    }
}

async function take(zk: ZooKeeper, path: string): Promise<Buffer> {
  const { data } = await persist(zk, () => zk.getData(path))
  await zk.delete(path)
  return data ?? Buffer.alloc(0)
}
