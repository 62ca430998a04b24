/**
 * Applies committed transactions in order, without long turns of the event loop.
 *
 * A transaction is normally applied the moment it is committed. A burst of large ones continues in later turns,
 * and so does the end of a large session, which is one transaction however many znodes it deletes. Heartbeats,
 * pings and acknowledgements go on meanwhile.
 *
 * Invariants:
 * - Whatever must follow the commits so far, such as the answer to a sync, is a task of this queue too.
 * - While the tree `isPartial`, no snapshot reads it, and clients read only znodes that stay unchanged.
 */
import type { Clock } from '@vivarium/platform'
import { chargeWork, SerialWork, type Steps } from '@vivarium/platform/internal/base'
import { budgets } from '../budgets.ts'
import type { DataTree } from '../tree/data-tree.ts'
import type { Entry } from '../tree/txn.ts'
import type { Watches } from '../tree/watches.ts'

/** A longer request or transaction may be a multi with many operations. */
export const smallEntryBytes = 1024

/** A committed transaction, decoded and as it is in the log. */
export interface Commit {
  readonly decoded: Entry
  readonly entry: Buffer
}

type OnDeleting = (sessionId: bigint, path: string) => void

export class CommitQueue extends SerialWork {
  /** Called while the session's ephemeral znodes still exist. */
  onSessionEnding: (header: Entry['header']) => void = () => {}
  readonly #clock: Clock
  readonly #tree: DataTree
  readonly #watches: Watches

  constructor(clock: Clock, tree: DataTree, watches: Watches) {
    super(clock)
    this.#clock = clock
    this.#tree = tree
    this.#watches = watches
  }

  /**
   * Calls `complete` after all earlier tasks, and `complete` must apply the transaction. The ephemeral znodes
   * of a session that ends are deleted before that, and `onDeleting` gets each of them.
   */
  commit<T extends Commit>(commit: T, complete: (commit: T) => void, onDeleting?: OnDeleting): void {
    const { txn } = commit.decoded
    if (txn.type === 'closeSession')
      this.addSteps(this.#closeSession(commit, txn.paths, complete, onDeleting))
    else this.addCall(complete, commit, commit.entry.length <= smallEntryBytes)
  }

  *#closeSession<T extends Commit>(
    commit: T,
    named: string[] | null,
    complete: (commit: T) => void,
    onDeleting?: OnDeleting,
  ): Steps {
    const { decoded } = commit
    this.onSessionEnding(decoded.header)
    let deleted = 0
    for (const path of this.#tree.beginClosing(decoded.header, named, this.#watches)) {
      onDeleting?.(decoded.header.clientId, path)
      if (++deleted % budgets.ephemeralsPerStep !== 0) continue
      chargeWork(this.#clock, budgets.ephemeralStepMs)
      yield
    }
    complete({ ...commit, decoded: { ...decoded, txn: { type: 'closeSession', paths: null } } })
  }
}
