// Reads and writes any number of znodes, with a bounded number of requests in flight, each of a bounded size.
import type { Log } from '@vivarium/platform'
import type { Operation } from '@vivarium/zookeeper-client'
import { ZnodeError } from './zookeeper-layout.ts'
import { isCode, type ZooKeeperSession, zooKeeperErrorCode } from './zookeeper-session.ts'

/** Maximum number of in-flight requests to ZooKeeper. */
const maxInFlight = 500

/**
 * The maximum size of a ZooKeeper multi request that batches writes. It is far below ZooKeeper's limit, so
 * that a batch costs only about as much as a few single writes.
 */
export const maxBatchBytes = 64 * 1024

/** Makes a request for each item, and returns the results in order. */
export async function inWindows<T, R>(items: readonly T[], request: (item: T) => Promise<R>): Promise<R[]> {
  const results: R[] = []
  for (let at = 0; at < items.length; at += maxInFlight) {
    const window = await Promise.allSettled(items.slice(at, at + maxInFlight).map(request))
    for (const outcome of window) {
      if (outcome.status === 'rejected') throw outcome.reason
      results.push(outcome.value)
    }
  }
  return results
}

/** Splits items into batches of at most `maxBatchBytes`. A larger item gets a batch of its own. */
export function inBatches<T>(items: readonly T[], bytesOf: (item: T) => number): T[][] {
  const batches: T[][] = []
  let batchBytes = Number.POSITIVE_INFINITY
  for (const item of items) {
    const itemBytes = bytesOf(item)
    if (batchBytes + itemBytes > maxBatchBytes) {
      batches.push([])
      batchBytes = 0
    }
    batches.at(-1)!.push(item)
    batchBytes += itemBytes
  }
  return batches
}

/** The sorted paths of a znode's children; empty if the znode does not exist. */
export async function childPaths(zookeeper: ZooKeeperSession, parent: string): Promise<string[]> {
  const found = await zookeeper.getChildren(parent).catch(ignoreMissing)
  return (found?.children ?? []).sort().map(child => `${parent}/${child}`)
}

/** Reads and parses the children of a znode. An invalid child is logged and skipped. */
export async function readChildren<T>(
  { zookeeper, log }: { zookeeper: ZooKeeperSession; log: Log },
  parent: string,
  parse: (path: string, data: Buffer | null) => T,
): Promise<T[]> {
  const found = await inWindows(await childPaths(zookeeper, parent), async path => {
    const znode = await zookeeper.read(path)
    try {
      return znode === null ? [] : [parse(path, znode.data)]
    } catch (error) {
      if (!(error instanceof ZnodeError)) throw error
      log.error(`Ignoring an invalid znode: ${error.message}. Fix: correct or delete it`)
      return []
    }
  })
  return found.flat()
}

/** Builds the ZooKeeper multi requests, each of bounded size, that delete these znodes. */
export function deletionsOf(zookeeper: ZooKeeperSession, paths: readonly string[]): Operation[][] {
  const deletions = paths.map((path): Operation => ({ op: 'delete', path }))
  return inBatches(deletions, deletion => zookeeper.bytesOf(deletion))
}

function ignoreMissing(error: unknown): undefined {
  if (!isCode(error, zooKeeperErrorCode.NONODE)) throw error
}
