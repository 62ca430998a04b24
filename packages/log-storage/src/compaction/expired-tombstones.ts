/**
 * Tracks the offset below which compaction may have removed tombstones and transaction markers.
 *
 * A follower that resumes fetching below this offset could miss the tombstone or marker for a record that it
 * already has. The broker uses the offset to detect such followers (see its
 * `replication/outdated-followers.ts`).
 *
 * Invariant: the log has every tombstone and marker from `endOffset` on, unless a newer record has the same
 * key. The offset is checkpointed before the log changes, so after a crash it may be too high, but never too
 * low.
 */
export class ExpiredTombstones {
  /**
   * A callback, set by the broker, that says whether compaction must keep expired tombstones and transaction
   * markers for now.
   */
  areNeeded: () => boolean = () => false
  readonly #checkpoint: () => Promise<void>
  #endOffset = 0
  #revision = 0

  constructor(checkpoint: () => Promise<void>) {
    this.#checkpoint = checkpoint
  }

  get endOffset(): number {
    return this.#endOffset
  }

  /**
   * A counter that increases whenever tombstones or markers are removed. A reader has missed no tombstone if
   * the counter is unchanged between its reads.
   */
  get revision(): number {
    return this.#revision
  }

  /** Applies the checkpointed offset when the log is opened. */
  load(endOffset: number): void {
    this.#endOffset = endOffset
  }

  /**
   * Lowers the tracked offset to `logEndOffset`. Call it after a truncation, because the offsets from there
   * on will be reused for new records.
   */
  limitTo(logEndOffset: number): void {
    this.#endOffset = Math.min(this.#endOffset, logEndOffset)
  }

  /** Durably records that the log may lack tombstones and markers before `endOffset`. */
  async raiseTo(endOffset: number): Promise<void> {
    this.#revision++
    this.#endOffset = Math.max(this.#endOffset, endOffset)
    await this.#checkpoint()
  }

  /** Runs `replaceSegments`, which removes tombstones or markers before `endOffset`. */
  async remove<T>(endOffset: number, replaceSegments: () => Promise<T>): Promise<T> {
    await this.raiseTo(endOffset)
    try {
      return await replaceSegments()
    } finally {
      // Increment the revision again, because a follower may have started to read the old segments while they
      // were being replaced.
      this.#revision++
    }
  }
}
