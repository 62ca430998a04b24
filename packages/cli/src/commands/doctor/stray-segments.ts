import { type Cluster, ServerError } from '@vivarium/kafka-client'
import { errorCode } from '@vivarium/kafka-protocol'
import { describeKeptTopics } from '@vivarium/kafka-protocol/internal'
import { type Finding, warning } from './finding.ts'

/** Names the topics whose remote segments the brokers keep, because nothing proves that they may be deleted. */
export async function examineStraySegments(
  cluster: Cluster,
  brokerIds: readonly number[],
): Promise<Finding[]> {
  // No topic has an empty name, so the responses list no kept topics. A broker that denies the request lists nothing.
  const ask = (id: number) =>
    cluster.broker(id, describeKeptTopics, { name: '' }).then(
      answer => answer.strayRemoteLogs,
      error => {
        if (error instanceof ServerError && error.code === errorCode.UNSUPPORTED_VERSION) return []
        throw error
      },
    )
  const logs = (await Promise.all(brokerIds.map(ask))).flat()
  return Array.from(
    Map.groupBy(logs, log => log.topicId),
    ([topicId, partitions]) => {
      const { topic } = partitions[0]!
      const sizeBytes = partitions.reduce((sum, partition) => sum + partition.sizeBytes, 0)
      return warning(
        'remote storage',
        `keeps ${sizeBytes.toLocaleString('en')} bytes of topic ${topic} with the id ${topicId}. ZooKeeper knows no such tiered topic, and has no record of its deletion`,
        `to get the records back, run vivarium restore ${topic} --to NEW_NAME. If you do not need them, remove the prefix ${topic}-${topicId}/ from the bucket`,
      )
    },
  )
}
