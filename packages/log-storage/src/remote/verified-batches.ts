import { BatchCursor, batchOverheadBytes, CorruptBatchError } from '@vivarium/kafka-protocol'

/**
 * Size of the batch at the start of `bytes`, which may be incomplete; 0 if not even its length field is
 * present.
 */
export function firstBatchBytes(bytes: Buffer): number {
  return bytes.length < batchOverheadBytes ? 0 : batchOverheadBytes + bytes.readInt32BE(8)
}

/**
 * Regroups the bytes of a segment into pieces of whole batches. Throws a CorruptBatchError that names `where`
 * if a batch is corrupt.
 */
export async function* verifiedBatches(pieces: AsyncIterable<Buffer>, where: string): AsyncGenerator<Buffer> {
  let pending: Buffer[] = []
  let pendingBytes = 0
  let position = 0
  for await (const piece of pieces) {
    pending.push(piece)
    pendingBytes += piece.length
    if (pendingBytes < firstBatchBytes(pending[0]!)) continue
    const bytes = pending.length === 1 ? piece : Buffer.concat(pending)
    const batch = new BatchCursor(bytes)
    let end = 0
    try {
      for (; batch.next(); end = batch.position) batch.validate()
    } catch (cause) {
      throw new CorruptBatchError(`${where} has a corrupt batch at position ${position + end}`, { cause })
    }
    pending = end === bytes.length ? [] : [bytes.subarray(end)]
    pendingBytes -= end
    position += end
    if (end > 0) yield bytes.subarray(0, end)
  }
  if (pendingBytes > 0) throw new CorruptBatchError(`${where} has no complete batch at position ${position}`)
}
