import { join } from 'node:path'
import { BatchCursor } from '@vivarium/kafka-protocol'
import type { Disk } from '@vivarium/platform'
import type { AppendableLog } from '../appendable-log.ts'
import { offsetName } from '../segments/segment-files.ts'

const pieceBytes = 1024 * 1024
/** The partition gets no new role during the copy, so the copy must not take long. */
const maxCopyBytes = 1024 * 1024 * 1024

export interface SavedRecords {
  readonly path: string
  /** The base offset of the first saved batch. A truncation removes whole batches. */
  readonly startOffset: number
  /** The offset after the last saved record. Later ones were unreadable, or exceeded the limit or the free space. */
  readonly endOffset: number
}

/**
 * Copies the batches from `offset` on into a file in the log's folder, which has the format of a segment.
 * Resolves to null if no batch could be saved.
 *
 * The file is named after the offset and the leader epoch of its first batch, and gets that name only when it is
 * complete. So a crash leaves neither a part nor a second copy.
 */
export async function saveRecordsFrom(
  log: AppendableLog,
  offset: number,
  disk: Disk,
): Promise<SavedRecords | null> {
  const { folder, reserve } = log
  const readPiece = async (from: number) => {
    const [piece] = await log.read(from, pieceBytes, log.logEndOffset)
    return piece !== undefined && reserve?.hasSpaceForCopy(piece.length) !== false ? piece : null
  }
  let piece = await readPiece(offset)
  if (piece === null) return null
  const first = new BatchCursor(piece)
  first.next()
  const { baseOffset: startOffset, partitionLeaderEpoch } = first
  const path = join(folder, `${offsetName(startOffset)}.${Math.max(0, partitionLeaderEpoch)}.truncated`)
  const unfinished = `${path}.tmp`
  let endOffset = startOffset
  await disk.remove(unfinished)
  const file = await disk.open(unfinished, 'create')
  try {
    for (let position = 0; piece !== null && position < maxCopyBytes; piece = await readPiece(endOffset)) {
      const batch = new BatchCursor(piece)
      while (batch.next()) endOffset = batch.lastOffset + 1
      reserve?.consume(batch.position)
      await file.write([piece.subarray(0, batch.position)], position)
      position += batch.position
    }
    await file.sync()
  } finally {
    await file.close()
  }
  await disk.rename(unfinished, path)
  await disk.syncDirectory(folder)
  return { path, startOffset, endOffset }
}
