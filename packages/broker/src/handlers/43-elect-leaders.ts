import type { ElectLeadersRequest } from '@vivarium/kafka-protocol'
import { electLeaders, errorCode, errorName } from '@vivarium/kafka-protocol'
import { pushTo } from '@vivarium/platform/internal/base'
import { changeKnown } from '../controller/known-changes.ts'
import type { MetadataCache } from '../metadata/metadata-cache.ts'
import { handler } from '../requests/handler.ts'
import type { Permission } from '../requests/permissions.ts'

export const permission: Permission = {
  needs: ['Alter Cluster'],
  refuse: ({ topicPartitions }: ElectLeadersRequest, code) => ({
    errorCode: code,
    replicaElectionResults: topicPartitions?.map(({ topic, partitions }) => ({
      topic,
      partitionResult: partitions.map(partitionId => ({ partitionId, errorCode: code, errorMessage: null })),
    })),
  }),
}

const unclean = 1

/**
 * Makes the preferred replica of each partition its leader. Only the controller accepts it (KIP-183).
 *
 *  v1   unclean election: a replica outside the ISR may lead if no other is alive, which can lose records (KIP-460)
 */
export default handler(electLeaders, [0, 2], async (request, { apiVersion }, broker) => {
  const isUnclean = apiVersion >= 1 && request.electionType === unclean
  const asked =
    request.topicPartitions?.flatMap(({ topic, partitions }) =>
      partitions.map(index => ({ topic, index })),
    ) ?? null
  // Apache Kafka leaves the top-level error empty; only KRaft controllers use it.
  const outcomes =
    (await broker.controller.electLeaders(asked, isUnclean)) ??
    (asked ?? allPartitions(broker.metadata)).map(partition => ({
      ...partition,
      errorCode: errorCode.NOT_CONTROLLER,
    }))
  const elected = outcomes.filter(outcome => outcome.errorCode === errorCode.NONE)
  const isVisible = () =>
    elected.every(({ topic, index }) => {
      const partition = broker.metadata.partition(topic, index)
      return isUnclean ? (partition?.leader ?? -1) >= 0 : partition?.leader === partition?.replicas[0]
    })
  const isDone = await changeKnown(broker, isVisible, request.timeoutMs)
  const topics = new Map<string, { partitionId: number; errorCode: number; errorMessage: string | null }[]>()
  for (const { topic, index, errorCode: code } of outcomes) {
    // When all partitions are asked for, those that need no election are left out.
    if (asked === null && code === errorCode.ELECTION_NOT_NEEDED) continue
    const late = code === errorCode.NONE && !isDone ? errorCode.REQUEST_TIMED_OUT : code
    const entry = {
      partitionId: index,
      errorCode: late,
      errorMessage: late === errorCode.NONE ? null : errorName(late),
    }
    pushTo(topics, topic, entry)
  }
  return {
    replicaElectionResults: [...topics].map(([topic, partitionResult]) => ({ topic, partitionResult })),
  }
})

function allPartitions(metadata: MetadataCache): { topic: string; index: number }[] {
  return [...metadata.topics()].flatMap(topic =>
    [...(metadata.topic(topic)?.partitions.keys() ?? [])].map(index => ({ topic, index })),
  )
}
