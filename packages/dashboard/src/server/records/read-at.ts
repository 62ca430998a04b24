import { type Cluster, type PartitionOffset, ServerError } from '@vivarium/kafka-client'
import { RecordCursor } from '@vivarium/kafka-client/internal'
import { errorCode, fetch } from '@vivarium/kafka-protocol'

/**
 * Fetches about `maxBytes` of records, but at least one batch, starting at `offset`. Returns no records at
 * the end of the log. With `isReadCommitted`, it leaves out the records of aborted and open transactions.
 */
export function readAt(
  cluster: Cluster,
  { topic, partition, offset }: PartitionOffset,
  maxBytes: number,
  { isReadCommitted = false } = {},
): Promise<RecordCursor> {
  const partitions = [{ partition, fetchOffset: offset, partitionMaxBytes: maxBytes }]
  const request = {
    maxWaitMs: 0,
    minBytes: 0,
    maxBytes,
    isolationLevel: Number(isReadCommitted),
    topics: [{ topic, partitions }],
  }
  return cluster.retry(async () => {
    const leader = cluster.leaderOf(topic, partition)
    if (leader === null) await cluster.refresh([topic])
    const answer = await cluster.broker(leader ?? -1, fetch, request, { lane: 'fetch' })
    const { records, abortedTransactions, errorCode: code } = answer.responses[0]!.partitions[0]!
    if (code === errorCode.NOT_LEADER_OR_FOLLOWER) await cluster.refresh([topic])
    if (code !== 0) throw new ServerError(code, `reading ${topic}-${partition} at ${offset}`)
    return new RecordCursor(records ?? Buffer.alloc(0), offset, abortedTransactions ?? [])
  })
}
