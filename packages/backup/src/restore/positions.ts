import { shareKey } from '@vivarium/broker/internal'
import { Admin, type Cluster } from '@vivarium/kafka-client'
import { checked, commitRestored } from '@vivarium/kafka-client/internal'
import { coordinatorPartition, writeShareGroupState } from '@vivarium/kafka-protocol'
import { atLeader } from '../leaders.ts'
import { inParallel } from '../parallel.ts'
import { shareStateTopic } from '../repository/format.ts'
import type { Positions } from '../repository/saved-positions.ts'

/** Hands the committed offsets and the share-group state of one topic to the coordinators. */
export async function restorePositions(
  cluster: Cluster,
  { topic, topicId }: { topic: string; topicId: string },
  { commits, shares }: Positions,
): Promise<void> {
  const groups = Map.groupBy(commits, ({ groupId }) => groupId)
  await inParallel(groups, ([groupId, offsets]) =>
    commitRestored(cluster, { groupId, topic, topicId, offsets }),
  )
  for (const share of shares) {
    const { groupId, partition, startOffset: offset } = share
    await new Admin(cluster).alterShareGroupOffsets(groupId, [{ topic, partition, offset }])
    if (share.stateBatches.length === 0) continue
    const { partitions } = await cluster.topic(shareStateTopic)
    const index = coordinatorPartition(shareKey({ groupId, topicId, partition }), partitions.length)
    const topics = [{ topicId, partitions: [{ ...share, stateEpoch: -1, leaderEpoch: -1 }] }]
    await atLeader(cluster, { topic: shareStateTopic, partition: index }, async leader => {
      const { results } = await cluster.broker(leader, writeShareGroupState, { groupId, topics })
      checked(results[0]!.partitions[0]!, `Restoring share group ${groupId}`)
    })
  }
}
