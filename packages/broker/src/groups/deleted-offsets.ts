import { background, type Log } from '@vivarium/platform'
import { splitPartition, type TopicPartition } from '../coordination/topic-partitions.ts'
import type { KeptOffsets } from '../metadata/kept-topic-znode.ts'
import type { KeptTopics } from '../undelete/kept-topics.ts'
import type { GroupsOfPartition } from './groups-of-partition.ts'

/** Drops the committed offsets of deleted topics, for all groups in one `__consumer_offsets` partition. */
export function dropDeletedOffsets(
  state: GroupsOfPartition,
  keptTopics: KeptTopics,
  log: Log,
  writeTombstones: (groupId: string, partitions: TopicPartition[]) => Promise<unknown>,
): void {
  for (const id of state.deleted.size === 0 ? [] : [...state.offsets.groupIds()])
    background(
      dropOffsetsOfGroup(state, id, keptTopics, gone => writeTombstones(id, gone)),
      error => log.error(`Could not delete the offsets of group ${id} for deleted topics`, error),
    )
  state.deleted.clear()
  state.deletedIds.clear()
}

/**
 * Drops a group's committed offsets for deleted partitions. The offsets are removed from memory immediately,
 * because the topic may be recreated at any time. If the topic can be undeleted, its offsets are saved before
 * `writeTombstones` is called.
 */
async function dropOffsetsOfGroup(
  { offsets, deleted, deletedIds }: GroupsOfPartition,
  groupId: string,
  keptTopics: KeptTopics,
  writeTombstones: (partitions: TopicPartition[]) => Promise<unknown>,
): Promise<void> {
  const gone = [...offsets.of(groupId)]
    .filter(([key]) => deleted.has(key))
    .map(([key, commit]) => ({ key, ...splitPartition(key), ...commit }))
  for (const { key } of gone) offsets.delete(groupId, key, Number.POSITIVE_INFINITY)
  if (!keptTopics.isEnabled) return void (await writeTombstones(gone))
  try {
    for (const [topicId, list] of Map.groupBy(gone, ({ topic }) => deletedIds.get(topic)!)) {
      await keptTopics.store.keepOffsets(topicId, keptOffsetsOf(groupId, list))
    }
  } finally {
    await writeTombstones(
      gone.filter(({ key }) => !offsets.of(groupId).has(key) && !offsets.isUnstable(groupId, key)),
    )
  }
}

/**
 * Saves, for a later undelete, the committed offsets of topics that were deleted while this
 * `__consumer_offsets` partition had no coordinator. Call this after the partition has been loaded.
 *
 * If several topics have had the same name, the commit timestamp decides which topic an offset belongs to.
 * The offsets are only copied and never dropped, because these timestamps come from other brokers' clocks and
 * may be skewed.
 */
export function saveMissedOffsets({ offsets }: GroupsOfPartition, keptTopics: KeptTopics, log: Log): void {
  if (!keptTopics.isEnabled) return
  const { deletions, store } = keptTopics
  const saveGroup = (groupId: string, soleOwners: ReadonlyMap<string, string>) => {
    const commits = Array.from(offsets.of(groupId), ([key, commit]) => ({
      ...splitPartition(key),
      ...commit,
    }))
    const byTopicId = Map.groupBy(
      commits,
      ({ topic, commitTimestampMs }) =>
        soleOwners.get(topic) ?? deletions.since(topic, commitTimestampMs)[0]?.topicId,
    )
    return [...byTopicId].flatMap(([topicId, list]) =>
      topicId === undefined ? [] : store.keepOffsets(topicId, keptOffsetsOf(groupId, list)),
    )
  }
  const saveAll = async () => {
    await deletions.catchUp()
    if (deletions.isEmpty) return
    const soleOwners = await deletions.soleOwnersOfNames()
    await Promise.all([...offsets.groupIds()].flatMap(groupId => saveGroup(groupId, soleOwners)))
  }
  background(saveAll(), error => log.error('Could not save the offsets of deleted topics', error))
}

function keptOffsetsOf(groupId: string, commits: KeptOffsets['offsets']): KeptOffsets {
  return {
    version: 1,
    groupId,
    offsets: commits.map(({ partition, offset, metadata }) => ({ partition, offset, metadata })),
  }
}
