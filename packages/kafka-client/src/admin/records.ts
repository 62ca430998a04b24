import { deleteRecords } from '@vivarium/kafka-protocol'
import { byTopic } from '@vivarium/kafka-protocol/internal'
import type { Cluster } from '../cluster/cluster.ts'
import { findMissing, noLeader } from '../cluster/log-offsets.ts'
import { PartitionsError, ServerError } from '../common/errors.ts'
import type { PartitionOffset } from '../common/records.ts'

interface Refused {
  entry: PartitionOffset
  error: ServerError
}

/**
 * Deletes all records before the given offsets; −1 stands for the end of the log. Returns the new log start
 * offset of each partition. A PartitionsError lists the partitions that failed; the records of the remaining
 * partitions are still deleted.
 */
export async function deleteRecordsBefore(
  cluster: Cluster,
  offsets: readonly PartitionOffset[],
): Promise<PartitionOffset[]> {
  const refusals = await findMissing(cluster, offsets)
  const missing = new Set(refusals.map(({ topic, partition }) => `${topic} ${partition}`))
  const done: PartitionOffset[] = []
  let left = offsets.filter(({ topic, partition }) => !missing.has(`${topic} ${partition}`))
  await cluster.retry(async () => {
    const refused = await deleteOnce(cluster, left, done)
    const temporary = refused.filter(({ error }) => error.isRetriable)
    left = temporary.map(({ entry }) => entry)
    for (const { entry, error } of refused) if (!error.isRetriable) refusals.push(refusalOf(entry, error))
    if (temporary.length > 0)
      throw new PartitionsError([
        ...temporary.map(({ entry, error }) => refusalOf(entry, error)),
        ...refusals,
      ])
  })
  if (refusals.length > 0) throw new PartitionsError(refusals)
  return done
}

function refusalOf({ topic, partition }: PartitionOffset, error: ServerError) {
  return { topic, partition, error }
}

/** Adds the partitions that succeed to `done`, and returns the others. */
async function deleteOnce(
  cluster: Cluster,
  offsets: readonly PartitionOffset[],
  done: PartitionOffset[],
): Promise<Refused[]> {
  if (offsets.length === 0) return []
  // Another broker may have become the leader.
  await cluster.refresh([...new Set(offsets.map(({ topic }) => topic))])
  const refused: Refused[] = []
  const byLeader = Map.groupBy(offsets, ({ topic, partition }) => cluster.leaderOf(topic, partition))
  for (const [leader, list] of byLeader) {
    if (leader === null) {
      refused.push(...list.map(entry => ({ entry, error: noLeader(entry) })))
      continue
    }
    const answer = await cluster.broker(leader, deleteRecords, {
      topics: byTopic('name', list, ({ partition, offset }) => ({ partitionIndex: partition, offset })),
      timeoutMs: cluster.requestTimeoutMs,
    })
    const entryOf = new Map(list.map(entry => [`${entry.topic} ${entry.partition}`, entry]))
    for (const { name: topic, partitions } of answer.topics)
      for (const { partitionIndex: partition, errorCode: code, lowWatermark: offset } of partitions) {
        const entry = entryOf.get(`${topic} ${partition}`)!
        const what = `deleting records of ${topic}-${partition}`
        if (code === 0) done.push({ topic, partition, offset })
        else refused.push({ entry, error: new ServerError(code, what) })
      }
  }
  return refused
}
