import { errorCode, ZooKeeperError } from '@vivarium/zookeeper-protocol'
import { abortable } from '../abortable.ts'
import { ignore, persist } from '../persist.ts'
import type { ZooKeeper } from '../zookeeper.ts'
import { createBelowContainers, ensure, remove } from './queue-nodes.ts'

/**
 * Makes clients wait at `awaitBarrier` until `removeBarrier` is called.
 *
 *     await setBarrier(zk, '/barriers/migration')
 *     await migrate()
 *     await removeBarrier(zk, '/barriers/migration')
 *
 * Compatible with Curator's `DistributedBarrier`.
 */
export function setBarrier(zk: ZooKeeper, path: string): Promise<void> {
  return ensure(zk, path, null)
}

export function removeBarrier(zk: ZooKeeper, path: string): Promise<void> {
  return remove(zk, path)
}

/**
 * Returns when there is no barrier. Rejects if the client is closed first.
 *
 *     await awaitBarrier(zk, '/barriers/migration')
 */
export async function awaitBarrier(
  zk: ZooKeeper,
  path: string,
  options: { signal?: AbortSignal } = {},
): Promise<void> {
  for await (const barrier of zk.followData(path, options)) if (barrier === null) return
  throw interruption(path, options.signal)
}

/**
 * Returns when `count` clients have called it, so that they start together.
 *
 *     await enterDoubleBarrier(zk, '/barriers/benchmark', 'client-7', 10)
 *
 * Compatible with `enter` of Curator's `DistributedDoubleBarrier`.
 */
export function enterDoubleBarrier(
  zk: ZooKeeper,
  path: string,
  name: string,
  count: number,
  options: { signal?: AbortSignal } = {},
): Promise<void> {
  const enter = async () => {
    const isThere = ignore(errorCode.NODEEXISTS)
    await persist(zk, () => createBelowContainers(zk, `${path}/${name}`, null, 'ephemeral')).catch(isThere)
    const { children } = await persist(zk, () => zk.getChildren(path))
    if (children.includes('ready')) return
    if (children.length >= count)
      return persist(
        zk,
        async () => void (await zk.create(`${path}/ready`, null, { mode: 'ephemeral' })),
      ).catch(isThere)
    for await (const ready of zk.followData(`${path}/ready`, options)) if (ready !== null) return
    throw interruption(path, options.signal)
  }
  return abortable(zk, enter(), options.signal)
}

/** Why a wait has ended although the barrier is still there. */
function interruption(path: string, signal: AbortSignal | undefined): unknown {
  return signal?.aborted ? signal.reason : new ZooKeeperError(errorCode.SESSIONEXPIRED, path)
}
