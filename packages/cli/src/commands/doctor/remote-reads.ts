import type { Cluster } from '@vivarium/kafka-client'
import { errorCode, fetch } from '@vivarium/kafka-protocol'
import { leadersOf } from '../../kafka-tools/offsets.ts'
import { type Finding, problem } from './finding.ts'
import type { RemotePartition } from './remote-storage.ts'

const maxWaitMs = 4_000

/**
 * Makes each broker read one batch from remote storage, because a bucket that takes uploads may still refuse
 * reads.
 */
export async function examineRemoteReads(
  cluster: Cluster,
  partitions: readonly RemotePartition[],
): Promise<Finding[]> {
  const candidates = partitions
    .filter(({ start, localStart }) => start < localStart)
    .map(({ name, start }) => {
      const at = name.lastIndexOf('-')
      return { name, topic: name.slice(0, at), partition: Number(name.slice(at + 1)), fetchOffset: start }
    })
  if (candidates.length === 0) return []
  const leaders = await leadersOf(
    cluster,
    candidates.map(({ topic }) => topic),
  )
  const findings = await Promise.all(
    Array.from(
      Map.groupBy(candidates, ({ name }) => leaders.get(name)),
      async ([leader, [first]]) => {
        if (leader === undefined) return []
        const { name, topic, partition, fetchOffset } = first!
        const topics = [{ topic, partitions: [{ partition, fetchOffset, partitionMaxBytes: 1 }] }]
        const limits = { replicaId: -1, maxWaitMs, minBytes: 1, maxBytes: 1 }
        const answer = await cluster.broker(leader, fetch, { ...limits, topics }, { lane: 'fetch' })
        const { errorCode: code, records } = answer.responses[0]?.partitions[0] ?? {}
        // When a remote read fails, Vivarium's brokers return no records and Apache's brokers return
        // UNKNOWN_SERVER_ERROR. Other errors, such as a missing ACL, do not indicate a problem with the
        // bucket.
        const hasFailed = code === errorCode.NONE ? !records?.length : code === errorCode.UNKNOWN_SERVER_ERROR
        if (!hasFailed) return []
        return problem(
          'remote storage',
          `broker ${leader} could not read offset ${fetchOffset} of ${name} from remote storage within ${maxWaitMs / 1000} s, so consumers of old records wait`,
          "see that broker's /health or log for the error, and check its credentials and the bucket policy",
        )
      },
    ),
  )
  return findings.flat()
}
