import { errorCode, ZooKeeperError } from '@vivarium/zookeeper-protocol'
import type { ZooKeeper } from './zookeeper.ts'

/**
 * Retries an operation after a lost connection or session, for as long as the client is open. The first attempt may have succeeded
 * without a response, so this is only for idempotent requests.
 */
export async function persist<T>(zk: ZooKeeper, attempt: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await attempt()
    } catch (error) {
      const isRetriable = isCode(error, errorCode.CONNECTIONLOSS) || isCode(error, errorCode.SESSIONEXPIRED)
      if (!isRetriable || isOver(zk)) throw error
      await zk.connected()
    }
  }
}

export function isCode(error: unknown, code: number): boolean {
  return error instanceof ZooKeeperError && error.code === code
}

/** Returns a handler for `catch` that turns this error into undefined, and rethrows others. */
export function ignore(code: number): (error: unknown) => undefined {
  return error => {
    if (!isCode(error, code)) throw error
  }
}

/** Whether the client will never be connected again. */
export function isOver(zk: Pick<ZooKeeper, 'state'>): boolean {
  return zk.state !== 'connecting' && zk.state !== 'connected'
}
