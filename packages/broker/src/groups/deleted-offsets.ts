import { background, type Log } from '@vivarium/platform'
import { splitPartition, type TopicPartition } from '../coordination/topic-partitions.ts'
import type { KeptTopics } from '../undelete/kept-topics.ts'
import type { GroupsOfPartition } from './groups-of-partition.ts'

/** Drops the offsets that the groups of one offsets partition have committed for deleted topics. */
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
 * Forgets a group's offsets in deleted partitions at once, because a topic may be re-created at any time. Those of kept topics are
 * saved before `writeTombstones` is called.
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
      const kept = list.map(({ partition, offset, metadata }) => ({ partition, offset, metadata }))
      await keptTopics.store.keepOffsets(topicId, { version: 1, groupId, offsets: kept })
    }
  } finally {
    await writeTombstones(
      gone.filter(({ key }) => !offsets.of(groupId).has(key) && !offsets.isUnstable(groupId, key)),
    )
  }
}
