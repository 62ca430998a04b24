import {
  CommittedOffsets,
  type CoordinatorState,
  ProgressOfPartition,
  partitionKey,
  replayAll,
  splitPartition,
} from '@vivarium/broker/internal'
import { decodeStored, offsetCommitKey, offsetCommitValue } from '@vivarium/kafka-protocol'
import { download, forEachPartition } from './downloads.ts'
import { type Backup, offsetsTopic, partitionsOf, type SavedTopic, shareStateTopic } from './format.ts'
import type { Repository } from './repository.ts'

export type Positions = ReturnType<Awaited<ReturnType<typeof readPositions>>>

/**
 * Replays the backed-up `__consumer_offsets` and `__share_group_state` topics. Returns a function that looks
 * up all committed offsets and share-group state for a topic.
 */
export async function readPositions(repository: Repository, backup: Pick<Backup, 'topics'>) {
  const replay = (name: string, create: () => CoordinatorState) =>
    forEachPartition(partitionsOf(backup.topics.filter(topic => topic.name === name)), async partition => {
      const state = create()
      for await (const group of download(repository, partition, await repository.segmentsOf(partition)))
        for (const { bytes } of group) replayAll(bytes, state)
    })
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
    // Brokers accept commits beyond the end of a log, so lower such offsets to the backed-up end offset. Drop
    // the commits for partitions that the backed-up topic does not have.
    commits: (commits.get(name) ?? [])
      .filter(({ partition }) => partition < partitions.length)
      .map(commit => ({
        ...commit,
        offset: Math.min(commit.offset, partitions[commit.partition]!.endOffset),
      })),
    shares: (shares.get(topicId) ?? [])
      .map(({ id, progress }) => ({ ...id, ...progress }))
      .filter(share => share.startOffset >= 0),
  })
}

function replayingInto(offsets: CommittedOffsets): CoordinatorState {
  return {
    replay({ key, value, offset: recordOffset }, producerId) {
      // Replay only offset commits (key versions 0 and 1). Group membership is not restored, because members
      // rejoin by themselves.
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
