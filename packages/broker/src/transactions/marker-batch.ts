import { buildBatch, encodeStored, endTxnMarker, type WriteTxnMarkersRequest } from '@vivarium/kafka-protocol'

export type Marker = Omit<WriteTxnMarkersRequest['markers'][number], 'topics' | 'transactionVersion'>

/** Builds the control batch that commits or aborts a transaction. */
export function markerBatch(marker: Marker, timestampMs: number): Buffer {
  const { producerId, producerEpoch, transactionResult, coordinatorEpoch } = marker
  const key = Buffer.from([0, 0, 0, transactionResult ? 1 : 0])
  const value = encodeStored(endTxnMarker, 0, { coordinatorEpoch })
  return buildBatch({
    records: [{ key, value, timestampMs }],
    producerId,
    producerEpoch,
    isTransactional: true,
    isControl: true,
  })
}
