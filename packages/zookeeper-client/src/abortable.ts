import type { ZooKeeper } from './zookeeper.ts'

/** Time that aborted work gets to clean up while the client appears to be connected. */
const cleanUpMs = 1_000

/**
 * Waits for work that stops by itself when `signal` aborts, but needs a server's reply to do so. Rejects with the signal's reason
 * if no server replies. The work then finishes in the background, and `discard` gets its result.
 */
export function abortable<T>(
  zk: ZooKeeper,
  work: Promise<T>,
  signal: AbortSignal | undefined,
  discard?: (result: T) => unknown,
): Promise<T> {
  if (signal === undefined) return work
  return new Promise((resolve, reject) => {
    let timer: NodeJS.Timeout | undefined
    const giveUp = () => {
      reject(signal.reason)
      work.then(discard).catch(error => error === signal.reason || warnOf(zk, error))
    }
    const onAbort = () => {
      timer = setTimeout(giveUp, zk.state === 'connected' ? cleanUpMs : 0)
    }
    if (signal.aborted) onAbort()
    else signal.addEventListener('abort', onAbort)
    void work.then(resolve, reject).finally(() => {
      clearTimeout(timer)
      signal.removeEventListener('abort', onAbort)
    })
  })
}

/** Waits for work while the client is connected. Without a server, the work finishes in the background. */
export function whileConnected(zk: ZooKeeper, work: Promise<void>): Promise<void> {
  return new Promise((resolve, reject) => {
    const check = () => {
      if (zk.state === 'connected') return
      stopListening()
      resolve()
      work.catch(error => warnOf(zk, error))
    }
    const stopListening = zk.onState(check)
    check()
    void work.then(resolve, reject).finally(stopListening)
  })
}

/** Nobody awaits the work any more. The end of a session removes its ephemeral znodes anyway. */
function warnOf(zk: ZooKeeper, error: Error): void {
  if (zk.state === 'connected')
    process.emitWarning(`background cleanup failed: ${error.message}`, 'ZooKeeperWarning')
}
