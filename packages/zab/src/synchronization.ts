/** A transaction that the leader has committed. */
export interface CommittedTxn {
  readonly zxid: bigint
  readonly entry: Uint8Array
}

/** How to bring a learner up to date. */
export type SyncPlan =
  /** The learner keeps its log and gets `txns`. `zxid` is the leader's last committed transaction. */
  | { mode: 'diff'; zxid: bigint; txns: readonly CommittedTxn[] }
  /** The learner truncates everything after `zxid`, then gets `txns`. */
  | { mode: 'trunc'; zxid: bigint; txns: readonly CommittedTxn[] }
  | { mode: 'snap' }
  /**
   * The learner needs transactions that are older than those in the leader's memory. Read the leader's log
   * files from `fromZxid` on, then call `continuePlan`.
   */
  | { mode: 'read-log'; fromZxid: bigint }

/**
 * Chooses how to synchronise a learner, as Apache's LearnerHandler does. For a leader with the transactions 3
 * to 6 in memory:
 *
 *     learner's last   plan
 *     6                diff, nothing to send
 *     4                diff with 5 and 6
 *     8                trunc to 6: 7 and 8 were never committed
 *     1                read-log, or snap if the log must not be read
 *
 * `memory` has the leader's newest committed transactions up to `lastProcessed` without a gap. It may be
 * empty.
 */
export function planSync(
  peerLastZxid: bigint,
  memory: readonly CommittedTxn[],
  lastProcessed: bigint,
  mayReadLog: boolean,
): SyncPlan {
  const oldest = memory[0]?.zxid ?? lastProcessed
  const newest = memory.at(-1)?.zxid ?? lastProcessed
  if (peerLastZxid === lastProcessed) return { mode: 'diff', zxid: peerLastZxid, txns: [] }
  // A learner at the very start of an epoch has no transaction of it, so there is nothing to truncate.
  if (peerLastZxid > newest && !isEpochStart(peerLastZxid)) return { mode: 'trunc', zxid: newest, txns: [] }
  if (peerLastZxid >= oldest && peerLastZxid <= newest) return planFrom(peerLastZxid, memory)
  if (peerLastZxid > newest) return { mode: 'diff', zxid: newest, txns: [] }
  return mayReadLog ? { mode: 'read-log', fromZxid: peerLastZxid } : { mode: 'snap' }
}

/**
 * Completes a `read-log` plan with the transactions that were read from the log. `txns` must start at or
 * before the learner's last zxid. Pass null if the log cannot provide such transactions; the plan is then to
 * send a snapshot.
 */
export function continuePlan(peerLastZxid: bigint, txns: readonly CommittedTxn[] | null): SyncPlan {
  if (txns === null || txns.length === 0) return { mode: 'snap' }
  return planFrom(peerLastZxid, txns)
}

function planFrom(peerLastZxid: bigint, txns: readonly CommittedTxn[]): SyncPlan {
  const newest = txns.at(-1)!.zxid
  const index = txns.findIndex(txn => txn.zxid >= peerLastZxid)
  const first = txns[index]
  if (first === undefined) return { mode: 'snap' }
  if (first.zxid === peerLastZxid) return { mode: 'diff', zxid: newest, txns: txns.slice(index + 1) }
  if (isEpochStart(peerLastZxid)) return { mode: 'diff', zxid: newest, txns: txns.slice(index) }
  const before = txns[index - 1]
  // The learner must truncate transactions that were never committed. Apache's learners cannot truncate
  // across epochs, so plan a truncation only within one epoch.
  if (before !== undefined && first.zxid >> 32n === peerLastZxid >> 32n) {
    return { mode: 'trunc', zxid: before.zxid, txns: txns.slice(index) }
  }
  return { mode: 'snap' }
}

function isEpochStart(zxid: bigint): boolean {
  return (zxid & 0xffff_ffffn) === 0n
}
