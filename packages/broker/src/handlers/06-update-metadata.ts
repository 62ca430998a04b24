import { errorCode, updateMetadata } from '@vivarium/kafka-protocol'
import { handler } from '../requests/handler.ts'
import type { Permission } from '../requests/permissions.ts'

export const permission: Permission = { needs: ['ClusterAction Cluster'] }

/** The controller sends the state of the cluster: live brokers, partitions and their leaders. */
export default handler(
  updateMetadata,
  [0, 8],
  async (request, context, { replicas, metadata, earlyRequests, configs, groups }) => {
    replicas.control.lateRequests.refuse(context)
    const stale = await replicas.control.check(request)
    if (stale !== errorCode.NONE) return { errorCode: stale }
    // A new topic of the same name must inherit neither configuration nor committed offsets.
    const deleted = metadata.update(request)
    for (const { topic } of deleted) {
      if (metadata.topic(topic) === null) configs.forgetTopic(topic)
    }
    if (deleted.length > 0) groups.partitionsDeleted(deleted)
    earlyRequests.onMetadataUpdate(request)
    return { errorCode: errorCode.NONE }
  },
)
