import { BatchCursor, buildBatch, encodeStored, endTxnMarker } from '@vivarium/kafka-protocol'
import type { EpochStart } from '../leader-epochs.ts'
import { type ActiveProducer, ProducerState } from '../producers/producer-state.ts'
import { writeAborted } from '../segments/aborted-transactions.ts'
import { contentOf, MissingObjectError, type ObjectStore } from './object-store.ts'
import { objectName, type RemoteSegment } from './remote-segment.ts'
import { abortedEntryBytes, epochIndex } from './segment-indexes.ts'
import { readIndexes, type SegmentContent } from './segment-objects.ts'
import { verifiedBatches } from './verified-batches.ts'

const downloadBytes = 8 * 1024 * 1024
/** Version 0, type 0. */
const abortMarkerKey = Buffer.alloc(4)

/**
 * Returns the content for a copy of the segment `source` in another partition, with `epoch` as the leader
 * epoch of every batch. The batches cannot keep their original epochs, because clients ignore metadata whose
 * leader epoch is older than the epoch of a batch that they have read.
 *
 * Replicas take the producer state from the last segment. If `isLast` says that this is the last segment, the
 * copy gets an empty producer state, because in another cluster the same producer ids belong to other
 * producers.
 */
export async function copiedContent(
  store: ObjectStore,
  source: RemoteSegment,
  { epoch, isLast }: { epoch: EpochStart; isLast: boolean },
): Promise<SegmentContent> {
  const { parts } = await readIndexes(store, source)
  const name = objectName(source, 'log')
  async function* downloaded() {
    for (let position = 0; position < source.sizeBytes; position += downloadBytes) {
      const length = Math.min(downloadBytes, source.sizeBytes - position)
      const bytes = await store.get(name, position, length)
      if (bytes.length < length) throw new MissingObjectError(store.address, name)
      yield bytes
    }
  }
  async function* pieces() {
    for await (const piece of verifiedBatches(downloaded(), `${store.address}: ${name}`)) {
      for (const batch = new BatchCursor(piece); batch.next(); )
        if (!batch.isLegacy) batch.assign(batch.baseOffset, epoch.epoch)
      yield piece
    }
  }
  return {
    batches: { sizeBytes: source.sizeBytes, pieces },
    indexes: {
      ...parts,
      ...(isLast && { producerSnapshot: new ProducerState().encode() }),
      leaderEpoch: epochIndex([epoch]),
      transaction: parts.transaction.length === 0 ? null : parts.transaction,
    },
  }
}

/**
 * Returns a segment that begins at `startOffset` and holds an abort marker for each open transaction. The
 * last entry of `epochs` is the leader epoch of this segment.
 */
export function abortingContent(
  open: readonly ActiveProducer[],
  {
    startOffset,
    epochs,
    timestampMs,
  }: { startOffset: number; epochs: readonly EpochStart[]; timestampMs: number },
): SegmentContent {
  const transaction = Buffer.alloc(open.length * abortedEntryBytes)
  const markers = open.map((producer, at) => {
    const { id: producerId, transactionStart } = producer
    const lastOffset = startOffset + at
    const lastStableOffset = open[at + 1]?.transactionStart ?? lastOffset + 1
    const aborted = { producerId, firstOffset: transactionStart, lastOffset, lastStableOffset }
    writeAborted(transaction, at * abortedEntryBytes, aborted)
    return abortMarker(producer, lastOffset, epochs.at(-1)!.epoch, timestampMs)
  })
  return {
    batches: contentOf(Buffer.concat(markers)),
    indexes: {
      offset: Buffer.alloc(0),
      timestamp: Buffer.alloc(0),
      producerSnapshot: new ProducerState().encode(),
      leaderEpoch: epochIndex(epochs),
      transaction,
    },
  }
}

/** The batch that aborts a producer's open transaction. */
export function abortMarker(
  producer: ActiveProducer,
  offset: number,
  leaderEpoch: number,
  timestampMs: number,
): Buffer {
  const value = encodeStored(endTxnMarker, 0, { coordinatorEpoch: Math.max(0, producer.coordinatorEpoch) })
  const marker = buildBatch({
    records: [{ key: abortMarkerKey, value, timestampMs }],
    producerId: producer.id,
    producerEpoch: producer.epoch,
    isTransactional: true,
    isControl: true,
  })
  const batch = new BatchCursor(marker)
  batch.next()
  batch.assign(offset, leaderEpoch)
  return marker
}
