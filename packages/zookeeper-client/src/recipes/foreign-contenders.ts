// Other libraries give the znodes of their locks and elections other names, and ignore the names that they do
// not know. Our recipes wait for such contenders, but cannot make them wait for us.
import type { ZooKeeper } from '../zookeeper.ts'
import { inOrder } from './queue-nodes.ts'

/** kazoo's `Lock`, `WriteLock` and `Election`. */
export const kazooLock = '__lock__'
export const kazooReadLock = '__rlock__'
/** Curator's `InterProcessMutex` and `LeaderSelector`, and our `acquireLock`. */
export const curatorLock = 'lock-'

/** Warns if the queue at `path` has a contender that may not know znodes of the kind `own`. */
export function warnOfForeignContenders(
  zk: ZooKeeper,
  path: string,
  names: readonly string[],
  own: string,
): void {
  const warn = (contender: string, fix: string) =>
    zk.runtime.log.warnOnce(
      `${path} is also used by ${contender}, which may not wait for this client; ${fix}`,
    )
  if (inOrder(names, kazooLock, kazooReadLock).length > 0)
    warn('kazoo', `give kazoo's lock the option extra_lock_patterns=['${own}']`)
  if (own !== curatorLock && inOrder(names, curatorLock).length > 0)
    warn("an exclusive lock or Curator's LeaderSelector", 'use acquireLock here, or the same recipe there')
}
