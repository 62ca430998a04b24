import { errorCode, ZooKeeperError } from '@vivarium/zookeeper-protocol'
import { abortable, type Deadline, deadlineNames, signalOf, withDeadline } from '../abortable.ts'
import { checkPath } from '../arguments.ts'
import { ignore, persist } from '../persist.ts'
import type { ZooKeeper } from '../zookeeper.ts'
import { catchUp, ensure } from './znodes.ts'

/**
 * Makes clients wait at `awaitBarrier` until `removeBarrier` is called.
 *
 * Compatible with Curator's `DistributedBarrier`.
 *
 * @example
 * await setBarrier(zk, '/barriers/migration')
 * await migrate()
 * await removeBarrier(zk, '/barriers/migration')
 */
export function setBarrier(zk: ZooKeeper, path: string): Promise<void> {
  return ensure(zk, path, 'persistent')
}

/**
 * Removes a barrier, which lets the waiting clients pass. Does nothing if the barrier is not set.
 *
 * @example await removeBarrier(zk, '/barriers/migration')
 */
export async function removeBarrier(zk: ZooKeeper, path: string): Promise<void> {
  let czxid: bigint | undefined
  await persist(zk, async () => {
    await zk.sync()
    const stat = await zk.exists(path)
    czxid ??= stat?.czxid
    // Delete only the barrier that the first attempt saw. If this is a retry after a lost reply, another
    // client may already have set a new barrier at the same path.
    if (stat !== null && stat.czxid === czxid) await zk.delete(path).catch(ignore(errorCode.NONODE))
  })
}

/**
 * Waits until the barrier is removed. Returns immediately if the barrier is not set.
 *
 * @throws A DOMException named `TimeoutError` after `timeoutMs`, or the abort reason of `signal`.
 * @throws {ZooKeeperError} SESSIONEXPIRED if the client is closed during the wait.
 * @example await awaitBarrier(zk, '/barriers/migration', { timeoutMs: 60_000 })
 */
export function awaitBarrier(zk: ZooKeeper, path: string, options: Deadline = {}): Promise<void> {
  return waitAtBarrier(zk, 'awaitBarrier', path, options, async signal => {
    for await (const barrier of zk.followData(path, signal && { signal })) if (barrier === null) return
    throw interruption(path, signal)
  })
}

/** Checks the arguments, and runs `wait` with the timeout and the signal from the options. */
export async function waitAtBarrier(
  zk: ZooKeeper,
  subject: string,
  path: string,
  options: Deadline,
  wait: (signal: AbortSignal | undefined) => Promise<void>,
): Promise<void> {
  checkPath(path)
  const signal = signalOf(zk, subject, options, deadlineNames)
  await withDeadline(zk, `the barrier ${path}`, { timeoutMs: options.timeoutMs, signal }, deadline => {
    // Sync with the leader first. Otherwise a lagging follower could let the client pass a barrier that has
    // just been set.
    const waiting = catchUp(zk).then(() => wait(deadline))
    return abortable(zk, waiting, deadline)
  })
}

/**
 * Returns the error for an interrupted wait at a barrier: the signal's abort reason, or else SESSIONEXPIRED.
 */
export function interruption(path: string, signal: AbortSignal | undefined): unknown {
  return signal?.aborted ? signal.reason : new ZooKeeperError(errorCode.SESSIONEXPIRED, path)
}
