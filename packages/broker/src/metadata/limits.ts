import { errorCode } from '@vivarium/kafka-protocol'

/** The limit of Apache's KRaft controllers. */
export const maxNewPartitions = 10_000
const maxPartitionsOfTopic = 30_000
/** ZooKeeper closes the connection on a request larger than `jute.maxbuffer`, 1 MiB by default. */
export const maxZnodeBytes = 1_000_000

/** The error for a request whose topics together have too many new partitions. */
export const tooManyNewPartitions = {
  code: errorCode.POLICY_VIOLATION,
  message: `One request can create at most ${maxNewPartitions} partitions. Split it into several requests.`,
} as const

/** Returns why a topic with `present` partitions cannot get `count`, or null. */
export function partitionCountProblem(count: number, present = 0): { code: number; message: string } | null {
  if (count <= maxPartitionsOfTopic && count - present <= maxNewPartitions) return null
  return {
    code: errorCode.INVALID_PARTITIONS,
    message: `${count} partitions are too many: a topic can have at most ${maxPartitionsOfTopic}, and one request can create at most ${maxNewPartitions}.`,
  }
}

/** Returns why ZooKeeper cannot store `data`, or null. `what` names it at the beginning of a sentence. */
export function znodeSizeProblem(what: string, data: string): string | null {
  const sizeBytes = Buffer.byteLength(data)
  return sizeBytes <= maxZnodeBytes
    ? null
    : `${what} takes ${sizeBytes} bytes, and at most ${maxZnodeBytes} fit into ZooKeeper.`
}

/** A request to ZooKeeper, or its response, is too large. A retry would fail in the same way. */
export class TooLargeForZooKeeperError extends Error {
  override name = 'TooLargeForZooKeeperError'
}

/**
 * Throws a TooLargeForZooKeeperError if `data` is too large for a znode. `what` describes the data in the
 * error message.
 */
export function checkZnodeSize(what: string, data: string): void {
  const problem = znodeSizeProblem(what, data)
  if (problem !== null) throw new TooLargeForZooKeeperError(problem)
}
