import { errorCode } from '@vivarium/kafka-protocol'
import { describeShareJobs, partitionKey } from '@vivarium/kafka-protocol/internal'
import { recordState } from '../../groups/share/state/share-progress.ts'
import { handler } from '../../requests/handler.ts'
import type { Permission } from '../../requests/permissions.ts'
import { forOwnTools } from '../own-tool-requests.ts'
import { findJobs, type Jobs } from './find-jobs.ts'

export const permission: Permission = {
  needs: ['Describe Group'],
  inHandler: ['Describe Topic'],
  refuse: (_request, code) => ({ errorCode: code }),
}

export default forOwnTools(
  handler(describeShareJobs, [0, 0], async ({ groupId, partitions }, { client }, broker) => ({
    hasDeliveryLimit: Number.isFinite(broker.sharing.settingsOf(groupId).maxDeliveries),
    partitions: await Promise.all(
      new Map(partitions.map(asked => [partitionKey(asked), asked])).values().map(async asked => {
        const found = client.may('Describe', 'Topic', asked.topic)
          ? await findJobs(broker, groupId, asked)
          : errorCode.TOPIC_AUTHORIZATION_FAILED
        return typeof found === 'number' ? { ...asked, errorCode: found } : { ...asked, ...describe(found) }
      }),
    ),
  })),
)

function describe({ partition, deliveries }: Jobs) {
  const { end, workedEnd } = deliveries
  // A new leader's high watermark can be behind for a moment.
  const endOffset = Math.max(end, partition.highWatermark)
  const unfinished = deliveries.unfinished()
  if (endOffset > end) {
    const neverDelivered = { deliveryState: recordState.available, deliveryCount: 0 }
    unfinished.push({ firstOffset: end, lastOffset: endOffset - 1, ...neverDelivered })
  }
  return { logStartOffset: partition.log.logStartOffset, endOffset, workedEndOffset: workedEnd, unfinished }
}
