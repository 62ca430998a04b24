import { BatchCursor, batchOverheadBytes, CorruptBatchError } from '@vivarium/kafka-protocol'
import type { DiskFile } from '@vivarium/platform'

const usualChunkBytes = 1024 * 1024

/**
 * Visits the batches of a file between two positions, in order. Stops before the first batch that is torn or
 * corrupt, or for which `visit` returns false, and returns that position. The file is read in chunks, and
 * `afterChunk` is called after the last batch of each chunk. The memory of a batch may be reused once
 * `afterChunk` has finished.
 */
export async function scanBatches(
  file: Pick<DiskFile, 'read'>,
  from: number,
  to: number,
  visit: (batch: BatchCursor, position: number) => boolean,
  options: { chunkBytes?: number; afterChunk?: (sizeBytes: number) => Promise<void> } = {},
): Promise<number> {
  const { chunkBytes = usualChunkBytes, afterChunk } = options
  let buffer = Buffer.allocUnsafe(Math.max(0, Math.min(chunkBytes, to - from)))
  let position = from
  while (position < to) {
    const wanted = Math.min(buffer.length, to - position)
    const count = await file.read(buffer.subarray(0, wanted), position)
    const batch = new BatchCursor(buffer, 0, count)
    let good = 0
    try {
      while (batch.next()) {
        if (!visit(batch, position + batch.start)) return position + good
        good = batch.position
      }
    } catch (error) {
      if (!(error instanceof CorruptBatchError)) throw error
      return position + good
    }
    position += good
    if (good > 0) {
      await afterChunk?.(good)
      continue
    }
    // The batch is larger than the buffer, or the file ends within it.
    const needed = count < batchOverheadBytes ? 0 : batchOverheadBytes + buffer.readInt32BE(8)
    if (count < wanted || needed <= count || needed > to - position) return position
    buffer = Buffer.allocUnsafe(needed)
  }
  return position
}
