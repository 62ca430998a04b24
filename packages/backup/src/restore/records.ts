import { checked } from '@vivarium/kafka-client/internal'
import { BatchCursor, buildBatch } from '@vivarium/kafka-protocol'
import { headerAt, restoreRecords, sealBatch, writeInt64 } from '@vivarium/kafka-protocol/internal'
import type { Connections } from '../connections.ts'
import { atLeader, laneOf } from '../leaders.ts'
import { download } from '../repository/downloads.ts'
import { type SavedPartition, sizeOf } from '../repository/format.ts'

/** No cluster ever assigns a producer id that is this large. */
const retiredProducerIds = 2 ** 52
const noBatches = Buffer.alloc(0)

/** Appends the saved batches that a partition of a closed topic still lacks, and aborts its open transactions. */
export async function restorePartition(
  { cluster, repository, throttle }: Connections,
  saved: SavedPartition,
  { topic, topicId }: { topic: string; topicId: string },
  { worker, onBytes }: { worker: number; onBytes(count: number): void },
): Promise<void> {
  const { partition, startOffset: logStartOffset, endOffset } = saved
  if (endOffset === 0) return
  let restoredOffset = 0
  const send = (batches: Buffer, isLast = false) =>
    atLeader(cluster, { topic, partition }, async leader => {
      const request = { topicId, partition, logStartOffset, restoredOffset, batches, isLast }
      const answer = await cluster.broker(leader, restoreRecords, request, { lane: laneOf(worker) })
      restoredOffset = checked(answer, `Restoring ${topic}-${partition}`).logEndOffset
    })
  // An empty request finds out how far an interrupted restore has come.
  await send(noBatches)
  const segments = (await repository.segmentsOf(saved)).filter(segment => segment.endOffset > restoredOffset)
  onBytes(sizeOf([saved]) - sizeOf([{ pages: [], segments }]))
  for await (const group of download(repository, saved, segments)) {
    const batches = group.length === 1 ? group[0]!.bytes : Buffer.concat(group.map(({ bytes }) => bytes))
    await throttle.take(batches.length)
    await send(retireProducers(batches))
    onBytes(batches.length)
  }
  await send(restoredOffset < endOffset ? emptyBatchAt(endOffset - 1) : noBatches, true)
}

/** Changes the producer ids in place. A live producer with the same id would have its first batches dropped as duplicates. */
function retireProducers(batches: Buffer): Buffer {
  for (const batch = new BatchCursor(batches); batch.next(); ) {
    if (batch.isLegacy || batch.producerId < 0 || batch.producerId >= retiredProducerIds) continue
    writeInt64(batches, retiredProducerIds + batch.producerId, batch.start + headerAt.producerId)
    sealBatch(batches.subarray(batch.start, batch.position))
  }
  return batches
}

/** Keeps the log end offset of a partition whose last records compaction has removed. */
function emptyBatchAt(baseOffset: number): Buffer {
  const batch = buildBatch({ records: [], baseOffset })
  batch.writeInt32BE(0, headerAt.lastOffsetDelta)
  return sealBatch(batch)
}
