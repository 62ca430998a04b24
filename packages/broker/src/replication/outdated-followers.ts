/**
 * Finds the followers of a compacted partition that can no longer catch up by appending.
 *
 * Each replica compacts its own log, and removes tombstones and transaction markers after
 * `delete.retention.ms` (KIP-534). A follower that was down for longer than that never receives these
 * tombstones and markers:
 *
 *     written     0: a=1   1: b=1   2: a=null   3: c=1
 *     leader               1: b=1               3: c=1     tombstones have expired before offset 3
 *     follower    0: a=1   1: b=1                          fetches offset 2, and would keep `a` forever
 *
 * Likewise, a follower that has missed a marker would keep the transaction open, or end the transaction with
 * the outcome of the producer's next transaction.
 *
 * The leader tells such a follower that its log diverges at offset 0, so that the follower copies the
 * partition again. The leader uses an ordinary Fetch response for this (KIP-595), so Apache's brokers obey it
 * too. Keeping all tombstones while a replica is down would also work, but is not acceptable, because the
 * keys of tombstones can be personal data.
 *
 * Invariants:
 * - A follower gets records from before `expiredTombstones.endOffset` only if it has copied its whole log
 *   from this leader, and no tombstone has expired on this leader since the copy began. Other replicas
 *   compact at other times, so a copy that began with another leader starts again.
 * - While a live follower copies the records before `expiredTombstones.endOffset`, the leader starts no
 *   compaction that removes tombstones. Otherwise a slow copy might never finish.
 * - A follower that copies a compacted range inherits the gaps in that range, in which tombstones may have
 *   expired. The follower checkpoints the end of that range before it appends the batches
 *   (`fetched-batches.ts`).
 */
import type { PartitionLog } from '@vivarium/log-storage'

/** The part of a follower's Fetch request that describes its log. */
interface FollowerLog {
  readonly logStartOffset: number
  readonly fetchOffset: number
  /**
   * The leader epoch of the follower's last batch. The value is −1 in Fetch versions before 12, in which a
   * leader cannot tell a follower to truncate.
   */
  readonly lastFetchedEpoch: number
}

export class OutdatedFollowers {
  readonly #log: PartitionLog
  /**
   * Maps each follower that started copying from an empty log to the leader's `expiredTombstones.revision` at
   * that time.
   */
  readonly #copying = new Map<number, number>()

  constructor(log: PartitionLog) {
    this.#log = log
  }

  /** The ids of the followers that are copying the part of the log in which tombstones can expire. */
  get copying(): number[] {
    return [...this.#copying.keys()]
  }

  /**
   * Tracks which followers are copying the log from its start. Call this for each fetch from a follower whose
   * log has not diverged from the leader's log.
   */
  noteFetch(id: number, follower: FollowerLog): void {
    const { expiredTombstones, cleanedTo } = this.#log
    if (follower.fetchOffset >= Math.max(expiredTombstones.endOffset, cleanedTo)) this.#copying.delete(id)
    else if (this.#isEmpty(follower)) this.#copying.set(id, expiredTombstones.revision)
  }

  /** Whether the follower must discard its log, because it may have missed a tombstone or a marker. */
  isOutdated(id: number, follower: FollowerLog): boolean {
    const { expiredTombstones, config } = this.#log
    if (follower.fetchOffset >= expiredTombstones.endOffset) return false
    // Tiered topics are exempt: they cannot be compacted, and their followers do not copy the log from its
    // start.
    const isTiered = (config.localRetention ?? null) !== null
    if (isTiered || follower.lastFetchedEpoch < 0 || this.#isEmpty(follower)) return false
    return this.#copying.get(id) !== expiredTombstones.revision
  }

  /** Call when this broker stops leading the partition, or another broker may have led it meanwhile. */
  clear(): void {
    this.#copying.clear()
  }

  #isEmpty({ fetchOffset, logStartOffset }: FollowerLog): boolean {
    return fetchOffset <= Math.max(logStartOffset, this.#log.logStartOffset)
  }
}
