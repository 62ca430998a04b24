import { type WriteTxnMarkersRequest, writeTxnMarkers } from '@vivarium/kafka-protocol'
import { handler } from '../requests/handler.ts'
import { type Permission, refusedTopic } from '../requests/permissions.ts'
import { writeMarkers } from '../transactions/write-marker.ts'

export const permission: Permission = {
  needs: ['ClusterAction Cluster'],
  refuse: ({ markers }: WriteTxnMarkersRequest, code) => ({
    markers: markers.map(({ producerId, topics }) => ({
      producerId,
      topics: topics.map(topic => refusedTopic(topic, code)),
    })),
  }),
}

/** A transaction coordinator writes commit or abort markers to partitions that this broker leads. */
export default handler(writeTxnMarkers, [0, 1], async (request, context, broker) => {
  broker.verification.lateMarkers.refuse(context)
  return { markers: await writeMarkers(broker, request.markers) }
})
