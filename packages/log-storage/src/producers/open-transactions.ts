const isOpen = -1

/**
 * Tracks the transactions that hold back the last stable offset. A transaction does so until it has a commit
 * or abort marker below the high watermark.
 */
export class OpenTransactions {
  /**
   * Maps each transaction's first offset to the offset of its marker, or to `isOpen` if it has no marker yet.
   * The keys are in ascending order, because transactions are added in log order.
   */
  readonly #markerOffsets = new Map<number, number>()
  /** The first offsets of the transactions that have no commit or abort marker yet. */
  readonly #open = new Set<number>()

  begin(firstOffset: number): void {
    this.#markerOffsets.set(firstOffset, isOpen)
    this.#open.add(firstOffset)
  }

  /**
   * Records the marker of the transaction that began at `firstOffset`. Returns the last stable offset as it
   * would be if all markers were already replicated.
   */
  complete(firstOffset: number, markerOffset: number): number {
    this.#markerOffsets.set(firstOffset, markerOffset)
    this.#open.delete(firstOffset)
    return this.firstOpenOffset ?? markerOffset + 1
  }

  /**
   * Returns the last stable offset for this high watermark. Forgets transactions that no longer hold it back.
   */
  lastStableOffset(highWatermark: number): number {
    for (const [first, marker] of this.#markerOffsets) {
      if (marker === isOpen || marker >= highWatermark) return Math.min(first, highWatermark)
      this.#markerOffsets.delete(first)
    }
    return highWatermark
  }

  /** First offset of the oldest transaction without a marker; null if there is none. */
  get firstOpenOffset(): number | null {
    return this.#open.values().next().value ?? null
  }

  clear(): void {
    this.#markerOffsets.clear()
    this.#open.clear()
  }
}
