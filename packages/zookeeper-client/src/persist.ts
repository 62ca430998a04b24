import { sleep } from '@vivarium/platform'
import { errorCode, ZooKeeperError } from '@vivarium/zookeeper-protocol'
import { maxOversizedAttempts, OversizedRequestError } from './request-size.ts'
import type { ZooKeeper } from './zookeeper.ts'

/**
 * Retries an operation after a lost connection or session, for as long as the client is open. The first
 * attempt may have succeeded without a response, so use this function only for idempotent requests.
 */
export async function persist<T>(zk: ZooKeeper, attempt: () => Promise<T>): Promise<T> {
  let oversizedAttempts = 0
  for (;;) {
    try {
      return await attempt()
    } catch (error) {
      if (error instanceof OversizedRequestError && ++oversizedAttempts === maxOversizedAttempts) throw error
      await recover(zk, error)
    }
  }
}

/**
 * Backoff before retrying a request that was throttled, either by a server or by the client's own request
 * queue.
 */
const throttledMs = 100

/**
 * Waits until a request that has failed with this error can be sent again. Rethrows the error if it is
 * permanent.
 */
export async function recover(zk: ZooKeeper, error: unknown): Promise<void> {
  if (!isTemporary(error) || isOver(zk)) throw error
  if (isCode(error, errorCode.THROTTLEDOP)) await sleep(zk.runtime.clock, throttledMs)
  await zk.connected()
}

export function isTemporary(error: unknown): boolean {
  return isCode(
    error,
    errorCode.CONNECTIONLOSS,
    errorCode.SESSIONEXPIRED,
    errorCode.SESSIONMOVED,
    errorCode.THROTTLEDOP,
  )
}

export function isCode(error: unknown, ...codes: readonly number[]): boolean {
  return error instanceof ZooKeeperError && codes.includes(error.code)
}

/** Returns a handler for `catch` that turns these errors into undefined, and rethrows others. */
export function ignore(...codes: readonly number[]): (error: unknown) => undefined {
  return error => {
    if (!isCode(error, ...codes)) throw error
  }
}

/** Whether the client will never be connected again. */
export function isOver(zk: Pick<ZooKeeper, 'state'>): boolean {
  return zk.state !== 'connecting' && zk.state !== 'connected'
}

/**
 * Whether the client is connected to a server that is part of a quorum. A read-only server does not count,
 * because the session can expire while the client is connected to such a server.
 */
export function hasQuorum(zk: ZooKeeper): boolean {
  return zk.state === 'connected' && !zk.isReadOnly
}
