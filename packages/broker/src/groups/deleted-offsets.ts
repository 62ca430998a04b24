import { ZERO_UUID } from '@vivarium/kafka-protocol'
import { background, type Log } from '@vivarium/platform'
import { partitionKey, splitPartition, type TopicPartition } from '../coordination/topic-partitions.ts'
import type { KeptOffsets } from '../metadata/kept-topic-znode.ts'
import type { MetadataCache } from '../metadata/metadata-cache.ts'
import type { TopicKeeper } from '../metadata/topic-keeper.ts'
import type { CommittedOffset } from './committed-offsets.ts'
import type { GroupsOfPartition } from './groups-of-partition.ts'

/** The most offsets that one step handles. Their tombstones also fit into one batch of the default size. */
export const offsetsPerStep = 1_000

/** A part of a group's offsets that belonged to deleted partitions. */
export interface DroppedOffsets {
  readonly groupId: string
  readonly gone: (KeptOffsets['offsets'][number] & TopicPartition & { topicId: string })[]
}

/**
 * Removes the committed offsets of deleted partitions from memory, for all groups in one `__consumer_offsets`
 * partition. `deleted` has the topic id of each partition, and must not change. The removal cannot wait, because
 * offsets without an id would apply to a recreated topic. Everything else costs much more, so the result is
 * computed only as it is read.
 */
export function dropDeletedOffsets(
  { offsets }: GroupsOfPartition,
  deleted: ReadonlyMap<string, string>,
): Iterable<DroppedOffsets> {
  const taken = new Map<string, ReadonlyMap<string, CommittedOffset>>()
  for (const groupId of deleted.size === 0 ? [] : offsets.groupIds()) {
    const commits = offsets.take(groupId, deleted)
    if (commits.size > 0) taken.set(groupId, commits)
  }
  return inParts(taken, deleted)
}

function* inParts(
  taken: ReadonlyMap<string, ReadonlyMap<string, CommittedOffset>>,
  deleted: ReadonlyMap<string, string>,
): Generator<DroppedOffsets> {
  for (const [groupId, commits] of taken) {
    let gone: DroppedOffsets['gone'] = []
    for (const [key, { offset, metadata, recordOffset }] of commits) {
      const { topic, partition } = splitPartition(key)
      gone.push({ topic, partition, topicId: deleted.get(key)!, offset, metadata, recordOffset })
      if (gone.length < offsetsPerStep) continue
      yield { groupId, gone }
      gone = []
    }
    if (gone.length > 0) yield { groupId, gone }
  }
}

/** Saves dropped offsets for an undelete. */
export async function keepDropped({ groupId, gone }: DroppedOffsets, { store }: TopicKeeper): Promise<void> {
  for (const [topicId, list] of Map.groupBy(gone, ({ topicId }) => topicId))
    await store.keepOffsets(topicId, keptOffsetsOf(groupId, list))
}

/** Returns the partitions that need a tombstone. The group may have committed for a recreated topic meanwhile. */
export function stillDropped(
  { offsets }: GroupsOfPartition,
  groupId: string,
  partitions: readonly TopicPartition[],
): TopicPartition[] {
  const isUsed = (key: string) => offsets.of(groupId).has(key) || offsets.isUnstable(groupId, key)
  return partitions.filter(partition => !isUsed(partitionKey(partition)))
}

/**
 * Saves, for an undelete, the offsets that were not there when this broker heard of their topic's deletion: those
 * that it has loaded since, and those of a transaction that was open. A commit for the next topic of that name
 * would otherwise replace the only copy.
 *
 * The offsets are not dropped, because an undelete may have restored them already. An offset without a topic id
 * belongs to the first topic that was deleted after its commit.
 */
export function saveMissedOffsets(
  { keptTopics, metadata }: { readonly keptTopics: TopicKeeper; readonly metadata: MetadataCache },
  groups: Iterable<readonly [groupId: string, ReadonlyMap<string, CommittedOffset>]>,
  log: Log,
): void {
  if (!keptTopics.isEnabled) return
  const { deletions, store } = keptTopics
  const deletedTopicOf = ({ topic, topicId, commitTimestampMs }: CommittedOffset & TopicPartition) => {
    if (topicId === ZERO_UUID) return deletions.since(topic, commitTimestampMs)[0]?.topicId
    const isLive = metadata.topic(topic)?.topicId === topicId
    return !isLive && deletions.has(topic, topicId) ? topicId : undefined
  }
  const saveGroup = (groupId: string, offsets: ReadonlyMap<string, CommittedOffset>) => {
    const commits = Array.from(offsets, ([key, commit]) => ({ ...splitPartition(key), ...commit }))
    return [...Map.groupBy(commits, deletedTopicOf)].flatMap(([topicId, list]) =>
      topicId === undefined ? [] : store.keepOffsets(topicId, keptOffsetsOf(groupId, list)),
    )
  }
  const all = [...groups]
  const saveAll = async () => {
    await deletions.catchUp()
    if (!deletions.isEmpty)
      await Promise.all(all.flatMap(([groupId, offsets]) => saveGroup(groupId, offsets)))
  }
  background(saveAll(), error => log.error('Could not save the offsets of deleted topics', error))
}

function keptOffsetsOf(groupId: string, commits: KeptOffsets['offsets']): KeptOffsets {
  return {
    version: 1,
    groupId,
    offsets: commits.map(({ partition, offset, metadata, recordOffset }) => ({
      partition,
      offset,
      metadata,
      recordOffset,
    })),
  }
}
