import { type Cluster, ServerError, type TopicPartition } from '@vivarium/kafka-client'
import {
  describeRemoteLogs,
  errorCode,
  type Infer,
  offsetForLeaderEpoch,
  restoreRemoteLog,
  ZERO_UUID,
} from '@vivarium/kafka-protocol'
import { partitionName } from '@vivarium/kafka-protocol/internal'
import { metadataOf } from '../../kafka-tools/cluster.ts'
import { leadersOf } from '../../kafka-tools/offsets.ts'
import { check } from '../../kafka-tools/server-error.ts'
import { ToolError } from '../../tool/tool.ts'

export type RemoteLog = Infer<typeof describeRemoteLogs.response>['logs'][number]
export type Lineage = RemoteLog['lineages'][number]

/** A broker reads the manifest of every segment before it responds. */
const describeTimeoutMs = 600_000
/** How often a running restore reports its progress. */
const pollMs = 1_000
/** Errors of a leader that has just been replaced, or whose topics have just been created. */
const notReady: ReadonlySet<number> = new Set([
  errorCode.NOT_LEADER_OR_FOLLOWER,
  errorCode.UNKNOWN_TOPIC_OR_PARTITION,
  errorCode.LEADER_NOT_AVAILABLE,
])

/** Lists the logs in remote storage of all topics that have had this name, or describes one of them. */
export async function remoteLogs(
  cluster: Cluster,
  topic: string,
  { topicId, partition }: { topicId: string; partition: number } = { topicId: ZERO_UUID, partition: -1 },
): Promise<readonly RemoteLog[]> {
  for (const { nodeId } of (await metadataOf(cluster, [])).brokers) {
    if (!(await cluster.connection(nodeId)).versions.has(describeRemoteLogs.key)) continue
    const answer = await cluster.retry(() =>
      cluster.broker(
        nodeId,
        describeRemoteLogs,
        { topic, topicId, partition },
        { timeoutMs: describeTimeoutMs },
      ),
    )
    check(answer.errorCode, answer.errorMessage)
    return answer.logs
  }
  throw new ToolError(
    'No broker of this cluster can restore from remote storage. Fix: use Vivarium’s brokers, with remote.log.storage.system.enable=true and the settings of the bucket',
  )
}

async function leaderOf(cluster: Cluster, partition: TopicPartition): Promise<number> {
  const leader = (await leadersOf(cluster, [partition.topic])).get(partitionName(partition))
  if (leader === undefined) throw new ServerError(errorCode.LEADER_NOT_AVAILABLE, 'the restore')
  return leader
}

/** Whether the log of the partition still has the last record of this lineage. */
export function isInLog(
  cluster: Cluster,
  source: TopicPartition,
  { leaderEpoch, endOffset }: Lineage,
): Promise<boolean> {
  const partitions = [{ partition: source.partition, currentLeaderEpoch: -1, leaderEpoch }]
  return cluster.retry(async () => {
    const request = { replicaId: -1, topics: [{ topic: source.topic, partitions }] }
    const answer = await cluster.broker(await leaderOf(cluster, source), offsetForLeaderEpoch, request)
    const end = answer.topics[0]!.partitions[0]!
    check(end.errorCode)
    return end.leaderEpoch === leaderEpoch && end.endOffset >= endOffset
  })
}

/** Restores a partition, however long it takes. Returns its log end offset. */
export async function restore(
  cluster: Cluster,
  target: TopicPartition,
  source: { topic: string; topicId: string; lineage: Lineage },
  onProgress: (copiedBytes: number) => void,
): Promise<number> {
  const { leaderEpoch, endOffset } = source.lineage
  const request = {
    ...target,
    sourceTopic: source.topic,
    sourceTopicId: source.topicId,
    leaderEpoch,
    endOffset,
    timeoutMs: pollMs,
  }
  for (;;) {
    const answer = await cluster.retry(async () => {
      const polled = await cluster.broker(await leaderOf(cluster, target), restoreRemoteLog, request)
      if (notReady.has(polled.errorCode))
        throw new ServerError(errorCode.LEADER_NOT_AVAILABLE, 'the restore', polled.errorMessage)
      return polled
    })
    if (answer.errorCode !== errorCode.REQUEST_TIMED_OUT) {
      check(answer.errorCode, answer.errorMessage)
      return answer.logEndOffset
    }
    onProgress(answer.copiedBytes)
  }
}
