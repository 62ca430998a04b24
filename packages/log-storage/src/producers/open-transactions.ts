const isOpen = -1

/**
 * Transactions that hold back the last stable offset: those without a marker, and those whose marker is not
 * yet below the high watermark.
 */
export class OpenTransactions {
  /**
   * The marker's offset, or `isOpen`, by the transaction's first offset. Ascending, because transactions are
   * added in the order of the log.
   */
  readonly #markerOffsets = new Map<number, number>()
  /** The first offsets of the transactions that have no commit or abort marker yet. */
  readonly #open = new Set<number>()

  begin(firstOffset: number): void {
    this.#markerOffsets.set(firstOffset, isOpen)
    this.#open.add(firstOffset)
  }

  /**
   * Sets the marker of the transaction that began at `firstOffset`. Returns the last stable offset that
   * results from the markers alone.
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
