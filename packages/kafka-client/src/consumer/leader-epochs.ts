import { BatchCursor } from '@vivarium/kafka-protocol'

interface Entry {
  readonly epoch: number
  readonly startOffset: number
}

/** A log is rarely truncated by more than one epoch. */
const maxEntries = 32

/**
 * The leader epochs of the records that were read from a partition. The epochs let the consumer find the
 * offset at which the partition's log was truncated (KIP-320).
 */
export class LeaderEpochs {
  /**
   * Identifies the log that these leader epochs belong to (see `logIdOf`); null if the log is unknown.
   * @internal
   */
  logId: string | null = null
  #entries: readonly Entry[] = []

  /** Knows only the epoch of the record before `offset`, as a committed offset has it; −1 if unknown. */
  static endingAt(offset: number, epoch: number): LeaderEpochs {
    const epochs = new LeaderEpochs()
    epochs.#add(epoch, offset - 1)
    return epochs
  }

  /** Notes the epochs of fetched batches. */
  learn(batches: Buffer): void {
    for (const batch = new BatchCursor(batches); batch.next(); )
      this.#add(batch.isLegacy ? -1 : batch.partitionLeaderEpoch, batch.baseOffset)
  }

  #add(epoch: number, startOffset: number): void {
    const last = this.#entries.at(-1)
    if (last?.epoch === epoch && last.startOffset <= startOffset) return
    this.#entries = [...this.before(startOffset).#entries.slice(-maxEntries), { epoch, startOffset }]
  }

  /** The epoch of the record before `offset`; −1 if unknown. */
  epochBefore(offset: number): number {
    return this.#entries.findLast(({ startOffset }) => startOffset < offset)?.epoch ?? -1
  }

  /** The first offset that was read in a later epoch than this one. */
  endOf(epoch: number): number {
    return this.#entries.find(entry => entry.epoch > epoch)?.startOffset ?? Number.POSITIVE_INFINITY
  }

  /** A copy without the records from `offset` on. */
  before(offset: number): LeaderEpochs {
    const copy = new LeaderEpochs()
    copy.logId = this.logId
    copy.#entries = this.#entries.filter(({ startOffset }) => startOffset < offset)
    return copy
  }
}
