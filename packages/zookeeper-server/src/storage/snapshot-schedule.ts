import type { Random } from '@vivarium/platform'

export interface SnapshotLimits {
  /**
   * The log rolls after a random number of transactions, between half this value and this value
   * (`snapCount`).
   */
  txns: number
  /**
   * The log also rolls at a random size between half this value and this value (`snapSizeLimitInKb`); 0 or
   * less: no limit.
   */
  bytes: number
  /**
   * The next snapshot is due when this many transactions per znode have been logged since the previous
   * snapshot (`snapLogFactor`).
   */
  txnsPerZnode: number
}

/** Size of the tree for the next snapshot. */
export interface SnapshotSize {
  znodes: number
  bytes: number
}

interface Logged {
  txns: number
  bytes: number
}

/**
 * Decides when the log rolls and when a snapshot is written. The thresholds are partly random, so that the
 * servers of an ensemble do not all write snapshots at the same time.
 *
 * Apache's servers write a snapshot whenever the log rolls. With a million znodes, they rewrite the whole
 * database after only a twentieth of it has changed. This server instead delays the snapshot of a large
 * database until the log has grown to a similar size.
 */
export class SnapshotSchedule {
  readonly #limits: SnapshotLimits
  readonly #random: Random
  #fileEnds: Logged = { txns: 0, bytes: 0 }
  readonly #inFile: Logged = { txns: 0, bytes: 0 }
  readonly #sinceSnapshot: Logged = { txns: 0, bytes: 0 }

  constructor(limits: SnapshotLimits, random: Random) {
    this.#limits = limits
    this.#random = random
    this.fileBegun()
  }

  logged(bytes: number): void {
    this.#inFile.txns++
    this.#inFile.bytes += bytes
    this.#sinceSnapshot.txns++
    this.#sinceSnapshot.bytes += bytes
  }

  get isFileFull(): boolean {
    return this.#inFile.txns > this.#fileEnds.txns || this.#inFile.bytes > this.#fileEnds.bytes
  }

  fileBegun(): void {
    const { txns, bytes } = this.#limits
    const half = Math.floor(txns / 2)
    this.#fileEnds = {
      txns: half + this.#random.below(Math.max(1, half)),
      bytes: bytes > 0 ? bytes / 2 + this.#random.below(2 ** 30) : Number.POSITIVE_INFINITY,
    }
    this.#inFile.txns = 0
    this.#inFile.bytes = 0
  }

  /** Whether to write a snapshot after a log file is full. */
  isSnapshotDue({ znodes, bytes }: SnapshotSize): boolean {
    const { txnsPerZnode } = this.#limits
    const logged = this.#sinceSnapshot
    return (
      logged.txns >= znodes * txnsPerZnode ||
      logged.bytes >= bytes * txnsPerZnode ||
      logged.bytes > this.#fileEnds.bytes
    )
  }

  /** Whether the newest snapshot has all logged transactions. */
  get isCurrent(): boolean {
    return this.#sinceSnapshot.txns === 0
  }

  /** Call when a snapshot begins, and the returned function when it is complete. */
  snapshotBegun(): () => void {
    const { txns, bytes } = this.#sinceSnapshot
    return () => {
      this.#sinceSnapshot.txns -= txns
      this.#sinceSnapshot.bytes -= bytes
    }
  }

  /** Call it at startup, with the size of the log after the newest snapshot. */
  replayed({ txns, bytes }: { txns: number; bytes: number }): void {
    this.#sinceSnapshot.txns = txns
    this.#sinceSnapshot.bytes = bytes
  }
}
