import { MalformedBytesError } from '@vivarium/bytes'
import { errorCode, updateMetadata } from '@vivarium/kafka-protocol'
import { DeferredMetadata } from '@vivarium/kafka-protocol/internal'
import { indexPartitions } from '../metadata/metadata-cache.ts'
import { handler } from '../requests/handler.ts'
import { CloseConnection } from '../requests/late-requests.ts'
import type { Permission } from '../requests/permissions.ts'
import { inTurns } from '../requests/turns.ts'

export const permission: Permission = { needs: ['ClusterAction Cluster'] }

/** The controller sends the state of the cluster: live brokers, partitions and their leaders. */
export default handler(
  updateMetadata,
  [0, 8],
  async (body, context, { replicas, metadata, earlyRequests, configs, groups, clock }) => {
    // A newer request may overtake a large one during its preparation, so the checks come afterwards.
    const request = body instanceof DeferredMetadata ? await inTurns(clock, prepare(body)) : body
    replicas.control.lateRequests.refuse(context)
    const stale = await replicas.control.check(request)
    if (stale !== errorCode.NONE) return { errorCode: stale }
    // A new topic of the same name must inherit neither configuration nor committed offsets.
    const deleted = metadata.update(request)
    for (const { topic, partition } of deleted) replicas.partition(topic, partition)?.keepMinIsr()
    for (const { topic } of deleted) {
      if (metadata.topic(topic) === null) configs.forgetTopic(topic)
    }
    if (deleted.length > 0) groups.partitionsDeleted(deleted)
    earlyRequests.onMetadataUpdate(request)
    return { errorCode: errorCode.NONE }
  },
)

/** Does the part of the work that no client can observe. */
function* prepare(deferred: DeferredMetadata) {
  try {
    const request = yield* deferred.decode()
    yield* indexPartitions(request)
    return request
  } catch (error) {
    throw error instanceof MalformedBytesError ? new CloseConnection(error.message) : error
  }
}
