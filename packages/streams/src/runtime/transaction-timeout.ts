import { maxDrainMs } from '../calls/limits.ts'
import type { Topology } from '../topology.ts'

/**
 * The time after which brokers abort an open transaction, as in Kafka Streams. After an instance crashes,
 * its open transaction keeps the new owners of its tasks from reading the committed offsets. The new owners
 * wait this long, unless they can abort the transaction themselves.
 */
export const transactionTimeoutMs = 10_000

/** The longest transaction timeout that brokers allow by default (`transaction.max.timeout.ms`). */
export const maxTransactionMs = 900_000

/** Returns a timeout that leaves a transaction time for its records and their calls. */
export function transactionTimeoutOf(topology: Topology, commitEveryMs: number): number {
  const neededMs = Math.max(transactionTimeoutMs, 2 * commitEveryMs) + maxCallsMs(topology)
  return Math.min(neededMs, maxTransactionMs)
}

/** Upper bound on how long the calls for one transaction's records take. */
function maxCallsMs({ nodes }: Topology): number {
  return nodes.reduce((sum, { operator }) => sum + (operator.calls ? maxDrainMs(operator.calls) : 0), 0)
}
