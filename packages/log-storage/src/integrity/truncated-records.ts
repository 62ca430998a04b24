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
  /** The offset after the last saved record. Later ones were unreadable, or exceeded the limit or the free space. */
  readonly endOffset: number
}

/**
 * Copies the batches from `offset` on into a file in the log's folder, which has the format of a segment.
 * Resolves to null if no batch could be saved.
 */
export async function saveRecordsFrom(
  log: AppendableLog,
  offset: number,
  { disk, nowMs }: { disk: Disk; nowMs: number },
): Promise<SavedRecords | null> {
  const { folder, reserve } = log
  const path = join(folder, `${offsetName(offset)}.${nowMs}.truncated`)
  const readPiece = async (from: number) => {
    const [piece] = await log.read(from, pieceBytes, log.logEndOffset)
    return piece !== undefined && reserve?.hasSpaceForCopy(piece.length) !== false ? piece : null
  }
  let piece = await readPiece(offset)
  if (piece === null) return null
  let endOffset = offset
  const file = await disk.open(path, 'append-or-create')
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
  await disk.syncDirectory(folder)
  return { path, endOffset }
}
