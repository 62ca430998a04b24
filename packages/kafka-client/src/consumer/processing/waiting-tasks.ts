import type { ReceivedRecord } from '../../common/records.ts'
import { blocksOf, recordOverheadBytes } from '../demand.ts'
import type { Position } from '../progress/positions.ts'

/**
 * Bounds the memory of the partitions that wait for a retry or for the circuit breaker. They hold no slot, so while a
 * handler's database is down, all partitions wait at once.
 */
export class WaitingTasks {
  readonly #maxBytes: number
  readonly #kept = new Map<Position, { blocks: Set<ArrayBufferLike>; records: number }>()

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes
  }

  /** Returns whether a partition may keep its records while it waits. The first one always may. */
  begin(position: Position, records: readonly ReceivedRecord[]): boolean {
    const hasRoom = this.#bytes < this.#maxBytes
    const kept = hasRoom ? records : []
    this.#kept.set(position, { blocks: blocksOf(kept), records: kept.length })
    return hasRoom
  }

  end(position: Position): void {
    this.#kept.delete(position)
  }

  has(position: Position): boolean {
    return this.#kept.has(position)
  }

  get #bytes(): number {
    const all = new Set<ArrayBufferLike>()
    let bytes = 0
    for (const { blocks, records } of this.#kept.values()) {
      bytes += records * recordOverheadBytes
      for (const block of blocks) all.add(block)
    }
    return all.values().reduce((sum, { byteLength }) => sum + byteLength, bytes)
  }
}
