import { errorCode } from '@vivarium/zookeeper-protocol'
import { abortable } from './abortable.ts'
import { ignore, isOver, persist } from './persist.ts'
import type { WatchListener } from './watch-registry.ts'
import type { ZooKeeper } from './zookeeper.ts'

/** A value that is read from ZooKeeper and watched for changes. */
export interface Source<T> {
  /**
   * Reads the current value, and sets watches that call `changed`. Every read receives the same `changed`
   * function.
   */
  read(changed: () => void): Promise<T>
  /** Removes the watches that `read` has set for `changed`. Never called while a read is in progress. */
  forget(changed: () => void): void
}

/**
 * Yields the current value of the source, and a new value after each change. Changes that arrive faster than
 * the caller consumes them are coalesced. The iteration ends when the client is closed or the signal aborts.
 * It throws if the client ends in any other way, so that the caller does not go on with a stale value.
 */
export async function* follow<T>(
  zk: ZooKeeper,
  source: Source<T>,
  signal?: AbortSignal,
): AsyncGenerator<T, void, void> {
  let wake = () => {}
  // All reads share one listener. The client keeps a listener until its watch fires, so a new listener for
  // each read would leak memory on znodes that never change.
  const changed = () => wake()
  const stopListening = zk.onState(() => isOver(zk) && wake())
  signal?.addEventListener('abort', changed)
  const hasEnded = () => isOver(zk) || signal?.aborted === true
  let reading: Promise<T> | undefined
  try {
    while (!hasEnded()) {
      const change = new Promise<void>(resolve => {
        wake = resolve
      })
      reading = persist(zk, () => source.read(changed))
      const value = await abortable(zk, reading, signal)
      if (signal?.aborted) return
      yield value
      if (!hasEnded()) await change
    }
    // This rejects with the reason why the client has ended.
    if (zk.state !== 'closed' && !signal?.aborted) await zk.connected()
  } catch (error) {
    if (zk.state !== 'closed' && !(signal?.aborted && error === signal.reason)) throw error
  } finally {
    stopListening()
    signal?.removeEventListener('abort', changed)
    const forget = () => source.forget(changed)
    void reading?.then(forget, forget)
  }
}

/**
 * Yields the result of `read` now and after each change to the znode, or null while the znode does not exist.
 * `read` must set a watch with the callback that it receives.
 */
export function followZnode<T>(
  zk: ZooKeeper,
  path: string,
  read: (watch: () => void) => Promise<T>,
  signal: AbortSignal | undefined,
): AsyncGenerator<T | null, void, void> {
  const source: Source<T | null> = {
    read: changed => orMissing(zk, path, changed, () => read(changed)),
    forget: changed => zk.forgetWatches(path, changed),
  }
  return follow(zk, source, signal)
}

/** Returns the result of `read`. If the znode does not exist, returns null and watches for its creation. */
export async function orMissing<T>(
  zk: ZooKeeper,
  path: string,
  watch: WatchListener,
  read: () => Promise<T>,
) {
  for (;;) {
    const found = await read().catch(ignore(errorCode.NONODE))
    if (found !== undefined) return found
    if ((await zk.exists(path, { watch })) === null) return null
  }
}
