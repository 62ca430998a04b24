import {
  appliesTo,
  CommittedOffsets,
  type CoordinatorState,
  ProgressOfPartition,
  replayAll,
  replayOffset,
  splitPartition,
} from '@vivarium/broker/internal'
import { download, forEachPartition } from './downloads.ts'
import { type Backup, offsetsTopic, partitionsOf, type SavedTopic, shareStateTopic } from './format.ts'
import type { Repository } from './repository.ts'

export type Positions = ReturnType<Awaited<ReturnType<typeof readPositions>>>

/**
 * Replays the backed-up `__consumer_offsets` and `__share_group_state` topics. Returns a function that looks
 * up all committed offsets and share-group state for a topic.
 */
export async function readPositions(repository: Repository, backup: Pick<Backup, 'topics'>) {
  const progress = new ProgressOfPartition()
  await replayTopic(repository, backup, shareStateTopic, () => progress)
  const commits = Map.groupBy(await readCommits(repository, backup), ({ topic }) => topic)
  const shares = Map.groupBy(progress.all(), ({ id }) => id.topicId)
  return ({ name, topicId, partitions }: SavedTopic) => ({
    // Brokers accept commits beyond the end of a log, so lower such offsets to the backed-up end offset. Drop
    // the commits for partitions that the backed-up topic does not have, and for an earlier topic of its name.
    commits: (commits.get(name) ?? [])
      .filter(commit => commit.partition < partitions.length && appliesTo(commit, topicId))
      .map(commit => ({
        ...commit,
        offset: Math.min(commit.offset, partitions[commit.partition]!.endOffset),
      })),
    shares: (shares.get(topicId) ?? [])
      .map(({ id, progress }) => ({ ...id, ...progress }))
      .filter(share => share.startOffset >= 0),
  })
}

/** Returns the committed offsets of all groups, also in the topics that the backup leaves out. */
export async function readCommits(repository: Repository, backup: Pick<Backup, 'topics'>) {
  const states: CommittedOffsets[] = []
  await replayTopic(repository, backup, offsetsTopic, () => {
    states.push(new CommittedOffsets())
    return replayingInto(states.at(-1)!)
  })
  return states.flatMap(state =>
    [...state.groupIds()].flatMap(groupId =>
      Array.from(state.of(groupId), ([key, commit]) => ({ groupId, ...splitPartition(key), ...commit })),
    ),
  )
}

/** Replays each partition of a backed-up topic into the state that `create` returns for it. */
export function replayTopic(
  repository: Repository,
  { topics }: Pick<Backup, 'topics'>,
  name: string,
  create: () => CoordinatorState,
): Promise<void> {
  return forEachPartition(partitionsOf(topics.filter(topic => topic.name === name)), async partition => {
    const state = create()
    for await (const group of download(repository, partition, await repository.segmentsOf(partition)))
      for (const { bytes } of group) replayAll(bytes, state)
  })
}

function replayingInto(offsets: CommittedOffsets): CoordinatorState {
  return {
    replay(record, producerId) {
      // Replay only offset commits (key versions 0 and 1). Group membership is not restored, because members
      // rejoin by themselves.
      if (record.key !== null && record.key.readInt16BE(0) <= 1) replayOffset(offsets, record, producerId)
    },
    endTransaction: (producerId, isCommit) => offsets.endTransaction(producerId, isCommit),
    resign() {},
  }
}
