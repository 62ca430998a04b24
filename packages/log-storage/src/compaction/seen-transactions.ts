import { type BatchCursor, decodeRecords } from '@vivarium/kafka-protocol'
import { Fifo } from '@vivarium/platform'
import type { AbortedTransaction } from '../segments/aborted-transactions.ts'

/**
 * Tracks transactions during one pass over a log. Data of aborted transactions can be removed immediately.
 * Readers of a transaction's data need its marker, so the marker is kept until a pass finds no data of that
 * transaction.
 */
export class SeenTransactions {
  /** By producer, oldest first. */
  readonly #aborted = new Map<number, Fifo<AbortedTransaction>>()
  /** Producers whose data was found after their last marker. */
  readonly #withData = new Set<number>()

  constructor(aborted: readonly AbortedTransaction[]) {
    for (const transaction of aborted) {
      const own = this.#aborted.get(transaction.producerId) ?? new Fifo()
      own.push(transaction)
      this.#aborted.set(transaction.producerId, own)
    }
  }

  /** Records a data batch. Returns whether it belongs to an aborted transaction. */
  onDataBatch(batch: BatchCursor): boolean {
    if (!batch.isTransactional) return false
    const { producerId, baseOffset } = batch
    this.#withData.add(producerId)
    return this.#abortedAt(producerId, baseOffset) !== null
  }

  /**
   * Records a control batch. Returns whether the batch's transaction still has data in the log. For an abort
   * marker, also returns the aborted transaction.
   */
  onControlBatch(batch: BatchCursor): { hasData: boolean; aborted: AbortedTransaction | null } {
    const [marker] = decodeRecords(batch.buffer.subarray(batch.start, batch.position))
    // An earlier pass removed the marker and kept the header.
    if (marker === undefined) return { hasData: false, aborted: null }
    const type = marker.key?.readInt16BE(2)
    // Compaction removes only commit and abort markers.
    if (type !== 0 && type !== 1) return { hasData: true, aborted: null }
    const hasData = this.#withData.delete(batch.producerId)
    const aborted = type === 0 ? this.#abortedAt(batch.producerId, batch.baseOffset) : null
    return { hasData, aborted }
  }

  #abortedAt(producerId: number, offset: number): AbortedTransaction | null {
    const own = this.#aborted.get(producerId)
    while (own !== undefined && own.length > 0 && own.peek()!.lastOffset < offset) own.shift()
    const next = own?.peek()
    return next !== undefined && next.firstOffset <= offset ? next : null
  }
}
