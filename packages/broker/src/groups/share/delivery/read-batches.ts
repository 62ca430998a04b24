import { BatchCursor } from '@vivarium/kafka-protocol'
import type { ReadBatch } from './deliveries.ts'

/** A batch, and its byte position in the records that were read. */
export interface PositionedBatch extends ReadBatch {
  readonly start: number
  readonly end: number
}

/**
 * Splits the bytes that were read from offset `readFrom` into batches. Control batches and the batches of
 * aborted transactions are marked as not deliverable. `aborted` is in the order of the abort markers.
 */
export function batchesIn(
  records: Buffer,
  readFrom: number,
  aborted: readonly { producerId: number; firstOffset: number }[],
): PositionedBatch[] {
  const batch = new BatchCursor(records)
  const waiting = aborted.toSorted((a, b) => a.firstOffset - b.firstOffset)
  const producers = new Set<number>()
  const found: PositionedBatch[] = []
  while (batch.next()) {
    const last = batch.lastOffset
    while (waiting.length > 0 && waiting[0]!.firstOffset <= last) producers.add(waiting.shift()!.producerId)
    const { isLegacy, isControl, start, position: end } = batch
    // A message set from before Kafka 0.11 has only the offset of its last message.
    const first = isLegacy ? Math.min(last, (found.at(-1)?.last ?? readFrom - 1) + 1) : batch.baseOffset
    const isAborted = !isLegacy && batch.isTransactional && producers.has(batch.producerId)
    found.push({ first, last, isWanted: isLegacy || !(isControl || isAborted), start, end })
    if (!isLegacy && isControl) producers.delete(batch.producerId)
  }
  return found
}
