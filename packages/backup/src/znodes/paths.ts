import { errorCode, ZooKeeperError } from '@vivarium/zookeeper-client'

/** A handler for `catch` that turns the error for a missing znode into null. */
export function ifMissing(error: unknown): null {
  if (error instanceof ZooKeeperError && error.code === errorCode.NONODE) return null
  throw error
}

/** Whether a znode is `root`, or lies below `root`. */
export function isWithin(path: string, root: string): boolean {
  return root === '/' || path === root || path.startsWith(`${root}/`)
}

/** A handler for `catch` that turns the error for a missing permission into null. */
export function ifDenied(error: unknown): null {
  if (error instanceof ZooKeeperError && error.code === errorCode.NOAUTH) return null
  throw error
}
