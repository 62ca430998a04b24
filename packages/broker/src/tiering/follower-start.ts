import { errorCode, errorName, offsetForLeaderEpoch } from '@vivarium/kafka-protocol'
import type { RemotePart, RemoteReader, RemoteSegment } from '@vivarium/log-storage'
import type { BrokerChannels } from '../cluster/broker-channels.ts'
import type { Partition } from '../replication/partition.ts'
import type { MetadataTopic } from './metadata-topic.ts'

const requestVersion = 4

/**
 * Looks up the state that a follower needs in order to start at its leader's local log start offset: the end
 * offset of the preceding remote segment, the leader epochs up to that offset, and the producer state.
 * Rejects if remote storage does not have that segment yet.
 */
export async function findRemotePart(
  partition: Partition,
  { leader, localStartOffset }: { leader: number; localStartOffset: number },
  parts: {
    brokerId: number
    topic: MetadataTopic
    reader: RemoteReader
    channels: BrokerChannels
    timeoutMs: number
  },
): Promise<{ endOffset: number } & Omit<RemotePart, 'startOffset'>> {
  const { topic, reader } = parts
  const { log } = partition
  if (log.topicId === null) throw new Error('the topic has no id')
  await topic.catchUp(topic.partitionFor(log.topicId, log.partition))
  const remote = topic.logOf({ topic: log.topic, topicId: log.topicId, partition: log.partition })
  const candidates = (remote?.copied ?? []).filter(
    ({ startOffset, endOffset }) => startOffset < localStartOffset && endOffset >= localStartOffset - 1,
  )
  for (const segment of candidates.toReversed()) {
    if (!(await isInLeadersLog(partition, leader, segment, parts))) continue
    const { epochs, producers } = await reader.indexes(segment)
    return { endOffset: segment.endOffset + 1, epochs, producers }
  }
  throw new Error(`remote storage has no segment that ends before offset ${localStartOffset}`)
}

/** As in `isPartOf`, the leader epoch of the last record decides. */
async function isInLeadersLog(
  { topic, partition: index, leaderEpoch: currentLeaderEpoch }: Partition,
  leader: number,
  { epochs, endOffset }: RemoteSegment,
  { brokerId, channels, timeoutMs }: { brokerId: number; channels: BrokerChannels; timeoutMs: number },
): Promise<boolean> {
  const { epoch: leaderEpoch } = epochs.at(-1)!
  const asked = { partition: index, currentLeaderEpoch, leaderEpoch }
  const response = await channels.request(
    leader,
    offsetForLeaderEpoch,
    requestVersion,
    { replicaId: brokerId, topics: [{ topic, partitions: [asked] }] },
    { timeoutMs },
  )
  const end = response.topics[0]?.partitions[0]
  if (end === undefined || end.errorCode !== errorCode.NONE)
    throw new Error(`the leader rejected OffsetForLeaderEpoch (${errorName(end?.errorCode ?? -1)})`)
  return end.leaderEpoch === leaderEpoch && end.endOffset > endOffset
}
