import {
  CommittedOffsets,
  type CoordinatorState,
  ProgressOfPartition,
  partitionKey,
  replayAll,
  shareKey,
  splitPartition,
} from '@vivarium/broker/internal'
import { Admin, type Cluster } from '@vivarium/kafka-client'
import {
  coordinatorPartition,
  decodeStored,
  offsetCommitKey,
  offsetCommitValue,
  writeShareGroupState,
} from '@vivarium/kafka-protocol'
import { atLeader, checked, commitRestored, inParallel } from '../common.ts'
import {
  type Backup,
  offsetsTopic,
  partitionsOf,
  type SavedTopic,
  shareStateTopic,
} from '../repository/format.ts'
import type { Repository } from '../repository/repository.ts'

export type Positions = ReturnType<Awaited<ReturnType<typeof readPositions>>>

/** Replays the coordinators' topics up to the cut. Returns a function that gives the positions of all groups in a topic. */
export async function readPositions(repository: Repository, backup: Backup) {
  const replay = async (name: string, create: () => CoordinatorState) => {
    for (const partition of partitionsOf(backup.topics.filter(topic => topic.name === name))) {
      const state = create()
      for (const segment of partition.segments)
        replayAll(await repository.batchesOf(partition, segment), state)
    }
  }
  const progress = new ProgressOfPartition()
  await replay(shareStateTopic, () => progress)
  const states: CommittedOffsets[] = []
  await replay(offsetsTopic, () => {
    states.push(new CommittedOffsets())
    return replayingInto(states.at(-1)!)
  })
  const all = states.flatMap(state =>
    [...state.groupIds()].flatMap(groupId =>
      Array.from(state.of(groupId), ([key, commit]) => ({ groupId, ...splitPartition(key), ...commit })),
    ),
  )
  const commits = Map.groupBy(all, ({ topic }) => topic)
  const shares = Map.groupBy(progress.all(), ({ id }) => id.topicId)
  return ({ name, topicId, partitions }: SavedTopic) => ({
    // A client may commit any offset.
    commits: (commits.get(name) ?? [])
      .filter(({ partition }) => partition < partitions.length)
      .map(one => ({ ...one, offset: Math.min(one.offset, partitions[one.partition]!.endOffset) })),
    shares: (shares.get(topicId) ?? [])
      .map(({ id, progress }) => ({ ...id, ...progress }))
      .filter(one => one.startOffset >= 0),
  })
}

function replayingInto(offsets: CommittedOffsets): CoordinatorState {
  return {
    replay({ key, value, offset: recordOffset }, producerId) {
      // Other records describe members, which join again.
      if (key === null || key.readInt16BE(0) > 1) return
      const { group, ...partition } = decodeStored(offsetCommitKey, key).value
      if (value === null) return offsets.delete(group, partitionKey(partition), recordOffset)
      const { commitTimestamp: commitTimestampMs, ...commit } = decodeStored(offsetCommitValue, value).value
      offsets.commit(
        group,
        partitionKey(partition),
        { ...commit, commitTimestampMs, recordOffset },
        producerId,
      )
    },
    endTransaction: (producerId, isCommit) => offsets.endTransaction(producerId, isCommit),
    resign() {},
  }
}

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
