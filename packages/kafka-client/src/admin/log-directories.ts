import { alterReplicaLogDirs, describeLogDirs, errorCode } from '@vivarium/kafka-protocol'
import { byTopic } from '@vivarium/kafka-protocol/internal'
import type { Cluster } from '../cluster/cluster.ts'
import { check, PartitionsError, ServerError } from '../common/errors.ts'
import type { TopicPartition } from '../common/records.ts'

/** A broker's copy of a partition. */
export interface StoredReplica extends TopicPartition {
  sizeBytes: number
  /** Number of records that the copy lacks. */
  offsetLag: number
  /** Whether the copy is being made, and will replace one in another directory of the broker. */
  isFuture: boolean
}

export interface LogDirectory {
  path: string
  /** The reason why the broker cannot use it, or null. */
  error: ServerError | null
  /** Size of the file system, and its free space; null if the broker is older than Kafka 3.3. */
  totalBytes: number | null
  freeBytes: number | null
  replicas: StoredReplica[]
}

/** Lists a broker's log directories with its replicas of some partitions, or of all (null). */
export async function logDirectories(
  cluster: Cluster,
  broker: number,
  partitions: readonly TopicPartition[] | null = null,
  { timeoutMs = cluster.requestTimeoutMs } = {},
): Promise<LogDirectory[]> {
  const topics = partitions === null ? null : byTopic('topic', partitions)
  const answer = await cluster.broker(broker, describeLogDirs, { topics }, { timeoutMs })
  check(answer.errorCode, `the log directories of broker ${broker}`)
  return answer.results.map(({ logDir, errorCode: code, topics: found, totalBytes, usableBytes }) => ({
    path: logDir,
    error:
      code === errorCode.NONE ? null : new ServerError(code, `log directory ${logDir} of broker ${broker}`),
    totalBytes: totalBytes < 0 ? null : totalBytes,
    freeBytes: usableBytes < 0 ? null : usableBytes,
    replicas: found.flatMap(({ name, partitions: list }) =>
      list.map(({ partitionIndex, partitionSize, offsetLag, isFutureKey }) => ({
        topic: name,
        partition: partitionIndex,
        sizeBytes: partitionSize,
        offsetLag,
        isFuture: isFutureKey,
      })),
    ),
  }))
}

/**
 * Moves replicas of a broker to another log directory of that broker. A PartitionsError lists the partitions
 * that failed; the remaining replicas still move. The new copies are listed with `isFuture` until they are
 * complete.
 */
export async function moveToDirectory(
  cluster: Cluster,
  broker: number,
  path: string,
  partitions: readonly TopicPartition[],
): Promise<void> {
  const topics = byTopic('name', partitions)
  const { results } = await cluster.broker(broker, alterReplicaLogDirs, { dirs: [{ path, topics }] })
  const refusals = results.flatMap(({ topicName: topic, partitions: found }) =>
    found.flatMap(({ partitionIndex: partition, errorCode: code }) => {
      const what = `moving ${topic}-${partition} to ${path} of broker ${broker}`
      return code === errorCode.NONE ? [] : [{ topic, partition, error: new ServerError(code, what) }]
    }),
  )
  if (refusals.length > 0) throw new PartitionsError(refusals)
}
