import {
  buildBatch,
  encodeStored,
  endTxnMarker,
  errorCode,
  type WriteTxnMarkersRequest,
} from '@vivarium/kafka-protocol'
import type { Clock } from '@vivarium/platform'
import { type GroupCoordinator, offsetsTopic } from '../groups/coordinator.ts'
import type { ReplicaManager } from '../replication/replica-manager.ts'
import type { BrokerSettings } from '../settings.ts'

/** The parts of its broker that a partition leader needs to write a marker. */
export interface MarkerWriter {
  readonly replicas: ReplicaManager
  readonly groups: GroupCoordinator
  readonly clock: Clock
  readonly settings: BrokerSettings
}

type Marker = Omit<WriteTxnMarkersRequest['markers'][number], 'topics' | 'transactionVersion'>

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

/** Appends a commit or abort marker, synchronously. Resolves to the error code once all in-sync replicas have it. */
export async function writeMarker(
  broker: MarkerWriter,
  marker: Marker,
  topic: string,
  partition: number,
): Promise<number> {
  const { producerId, transactionResult } = marker
  const { errorCode: code } = await broker.replicas.appends.append({
    topic,
    partition,
    records: markerBatch(marker, broker.clock.wallMs()),
    acks: -1,
    timeoutMs: broker.settings.values['request.timeout.ms'],
    origin: 'coordinator',
  })
  if (code === errorCode.NONE && topic === offsetsTopic)
    broker.groups.transactionEnded(partition, producerId, transactionResult)
  return code
}

/** Appends each marker to all its partitions. Resolves to the results as a response lists them. */
export function writeMarkers(
  broker: MarkerWriter,
  markers: readonly (Marker & Pick<WriteTxnMarkersRequest['markers'][number], 'topics'>)[],
) {
  return Promise.all(
    markers
      .filter(({ topics }) => topics.length > 0)
      .map(async marker => ({
        producerId: marker.producerId,
        topics: await Promise.all(
          marker.topics.map(async ({ name, partitionIndexes }) => ({
            name,
            partitions: await Promise.all(
              partitionIndexes.map(async partitionIndex => ({
                partitionIndex,
                errorCode: await writeMarker(broker, marker, name, partitionIndex),
              })),
            ),
          })),
        ),
      })),
  )
}
