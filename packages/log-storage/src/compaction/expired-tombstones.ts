/**
 * Tracks the part of a log from which tombstones and transaction markers may have been removed.
 *
 * A reader that has older records, and continues inside that part, can miss the tombstone or marker that
 * cancels one of those records. The broker uses this to keep followers from doing so (see its
 * `replication/outdated-followers.ts`).
 *
 * Invariant: the log has every tombstone and marker from `endOffset` on, unless a newer record has the same
 * key. The offset is checkpointed before the log changes, so a crash can only leave it too high.
 */
export class ExpiredTombstones {
  /** Returns whether compaction must keep expired tombstones and markers for now. The broker sets it. */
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

  /** Changes with every removal. Records that were read at the same revision are consistent. */
  get revision(): number {
    return this.#revision
  }

  /** Applies the checkpointed offset when the log is opened. */
  load(endOffset: number): void {
    this.#endOffset = endOffset
  }

  /** Call when the log is going to get different records from `logEndOffset` on. */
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
      // A follower may have started to read the old segments in the meantime.
      this.#revision++
    }
  }
}
