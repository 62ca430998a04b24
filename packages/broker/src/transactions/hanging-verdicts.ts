/**
 * Decides whether a transaction that is open in a partition is hanging (KIP-664), and whether a broker may
 * abort it.
 */
import type { ProducerIdentity } from './transaction.ts'

/** One broker's response to TraceProducers. */
export interface ProducerTrace {
  readonly statePartitions: { index: number; leaderEpoch: number }[]
  readonly transactions: (ProducerIdentity & {
    hasBegun: boolean
    partitions: string[]
    coordinatedForMs: number
  })[]
  readonly commits: readonly (ProducerIdentity & { partition: string })[]
}

export interface OpenTransaction extends ProducerIdentity {
  /** The partition in which the transaction is open, in the form `topic partition`. */
  readonly key: string
  /**
   * An upper bound on the age of the transaction's first batch. Null if the partition's leader has changed
   * since that batch, in which case a marker may have been lost.
   */
  readonly maxAgeMs: number | null
  /**
   * Whether the TraceProducers responses would reveal a commit marker of this producer in any other
   * partition. False if a partition is offline or may have expired the producer's state.
   */
  readonly areCommitsVisible: boolean
}

/**
 * The verdict on an open transaction:
 * - `tracked`: its coordinator will end the transaction.
 * - `orphaned`: the transaction is not committed anywhere and never will be, so it is safe to abort.
 * - `doubtful`: no coordinator will end the transaction, but it may have been committed, so an abort could
 *   discard committed records.
 */
export type Verdict = 'tracked' | 'orphaned' | 'doubtful'

/**
 * Decides whether an open transaction is hanging. `traces` must cover every `__transaction_state` partition,
 * and must have been collected after the transaction's last batch was written.
 */
export function verdictOn(open: OpenTransaction, traces: readonly ProducerTrace[]): Verdict {
  const { producerId, producerEpoch, key, maxAgeMs } = open
  const isOwn = (other: ProducerIdentity) => other.producerId === producerId
  const states = traces.flatMap(({ transactions }) => transactions.filter(isOwn))
  if (states.some(({ partitions }) => partitions.includes(key))) return 'tracked'
  const mayHaveEnded = states.some(
    state => state.producerEpoch > producerEpoch || (state.producerEpoch === producerEpoch && state.hasBegun),
  )
  if (mayHaveEnded) {
    // If neither the partition's leader nor the coordinator has changed since the batch was written, no
    // marker or state can have been lost. The batch was then never part of a transaction, and is safe to
    // abort.
    const isIntact = maxAgeMs !== null && states.every(({ coordinatedForMs }) => coordinatedForMs >= maxAgeMs)
    return isIntact ? 'orphaned' : 'doubtful'
  }
  // Either the coordinator never knew this transaction, or the coordinator lost the transaction's state,
  // possibly while writing commit markers. Look for a commit marker in the other partitions.
  const mayBeCommitted = traces.some(({ commits }) =>
    commits.some(
      commit => isOwn(commit) && commit.producerEpoch >= producerEpoch && commit.partition !== key,
    ),
  )
  return mayBeCommitted || !open.areCommitsVisible ? 'doubtful' : 'orphaned'
}
