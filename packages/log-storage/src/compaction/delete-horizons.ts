import type { BatchCursor } from '@vivarium/kafka-protocol'
import type { SegmentFiles } from '../segments/segment-files.ts'
import { ifReadable, recordsOf } from './batch-filter.ts'

/**
 * Scans a segment, and resolves to the earliest time at which a tombstone or transaction marker in the
 * segment expires. Resolves to Infinity if nothing in the segment expires.
 */
export async function earliestHorizonIn(files: SegmentFiles): Promise<number> {
  let earliestMs = Number.POSITIVE_INFINITY
  await files.hold()
  try {
    await files.scan(files.info.baseOffset, batch => {
      const horizonMs = batch.deleteHorizonMs
      if (horizonMs !== null && horizonMs < earliestMs && hasExpiringRecord(batch)) earliestMs = horizonMs
      return true
    })
  } finally {
    files.release()
  }
  return earliestMs
}

/** A batch keeps its delete horizon after its tombstones have been removed. */
export function hasExpiringRecord(batch: BatchCursor): boolean {
  if (batch.isControl) return batch.recordCount > 0
  return ifReadable(false, () => {
    for (const records = recordsOf(batch); records.next(); ) if (!records.hasValue) return true
    return false
  })
}
