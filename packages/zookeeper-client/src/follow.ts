import { errorCode } from '@vivarium/zookeeper-protocol'
import { abortable } from './abortable.ts'
import { ignore, isOver, persist } from './persist.ts'
import type { ZooKeeper } from './zookeeper.ts'

/**
 * Yields what `read` returns, and again after each change. `read` sets a watch that calls `changed`. Changes that arrive faster
 * than they are read are coalesced. Ends when the client is closed or the signal aborts.
 */
export async function* follow<T>(
  zk: ZooKeeper,
  read: (changed: () => void) => Promise<T>,
  signal?: AbortSignal,
): AsyncGenerator<T, void, void> {
  let wake = () => {}
  const stopListening = zk.onState(() => isOver(zk) && wake())
  const abort = () => wake()
  signal?.addEventListener('abort', abort)
  const hasEnded = () => isOver(zk) || signal?.aborted === true
  try {
    while (!hasEnded()) {
      const changed = new Promise<void>(resolve => {
        wake = resolve
      })
      const value = await abortable(
        zk,
        persist(zk, () => read(wake)),
        signal,
      )
      if (signal?.aborted) return
      yield value
      if (!hasEnded()) await changed
    }
  } catch (error) {
    if (zk.state !== 'closed' && !(signal?.aborted && error === signal.reason)) throw error
  } finally {
    stopListening()
    signal?.removeEventListener('abort', abort)
  }
}

/** Returns the result of `read`. If the znode does not exist, returns null and watches for its creation. */
export async function orMissing<T>(zk: ZooKeeper, path: string, watch: () => void, read: () => Promise<T>) {
  for (;;) {
    const found = await read().catch(ignore(errorCode.NONODE))
    if (found !== undefined) return found
    if ((await zk.exists(path, { watch })) === null) return null
  }
}
