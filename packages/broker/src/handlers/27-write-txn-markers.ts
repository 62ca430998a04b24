import {
  buildBatch,
  encodeStored,
  endTxnMarker,
  errorCode,
  type WriteTxnMarkersRequest,
  writeTxnMarkers,
} from '@vivarium/kafka-protocol'
import type { Broker } from '../broker.ts'
import { offsetsTopic } from '../groups/coordinator.ts'
import { handler } from '../requests/handler.ts'
import { type Permission, refusedTopic } from '../requests/permissions.ts'

export const permission: Permission = {
  needs: ['ClusterAction Cluster'],
  refuse: ({ markers }: WriteTxnMarkersRequest, code) => ({
    markers: markers.map(({ producerId, topics }) => ({
      producerId,
      topics: topics.map(topic => refusedTopic(topic, code)),
    })),
  }),
}

type Marker = WriteTxnMarkersRequest['markers'][number]

/** A transaction coordinator writes commit or abort markers to partitions that this broker leads. */
export default handler(writeTxnMarkers, [0, 1], async (request, context, broker) => {
  broker.verification.lateMarkers.refuse(context)
  return { markers: await writeAll(broker, request.markers) }
})

function writeAll(broker: Broker, markers: readonly Marker[]) {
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
                errorCode: await write(broker, marker, name, partitionIndex),
              })),
            ),
          })),
        ),
      })),
  )
}

async function write(broker: Broker, marker: Marker, topic: string, partition: number): Promise<number> {
  const { producerId, producerEpoch, transactionResult, coordinatorEpoch } = marker
  const { errorCode: code } = await broker.replicas.appends.append({
    topic,
    partition,
    records: buildBatch({
      records: [
        {
          key: Buffer.from([0, 0, 0, transactionResult ? 1 : 0]),
          value: encodeStored(endTxnMarker, 0, { coordinatorEpoch }),
          timestampMs: broker.clock.wallMs(),
        },
      ],
      producerId,
      producerEpoch,
      isTransactional: true,
      isControl: true,
    }),
    acks: -1,
    timeoutMs: broker.settings.values['request.timeout.ms'],
    origin: 'coordinator',
  })
  if (code === errorCode.NONE && topic === offsetsTopic)
    broker.groups.transactionEnded(partition, producerId, transactionResult)
  return code
}
