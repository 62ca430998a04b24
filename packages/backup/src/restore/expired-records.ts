/**
 * Notices when retention has deleted restored records before their restore is complete.
 *
 * Apache's brokers count retention from the records' timestamps, so they may delete an old backup within
 * minutes, and `retention.bytes` can do so on any broker.
 *
 * An operator who is warned of this will interrupt the restore, and resume it with a longer
 * retention. However, a resumed restore only appends to the logs, and cannot bring back the records that have
 * already been deleted.
 */
import { retainsFromArrival } from '@vivarium/broker/internal'
import { paths, readBroker } from '@vivarium/broker/metadata'
import { Admin, type Cluster } from '@vivarium/kafka-client'
import type { Connections } from '../connections.ts'
import { retentionKeys, type SavedTopic } from '../repository/format.ts'
import { ifMissing } from '../znodes/paths.ts'

interface RestoredTopic {
  source: SavedTopic
  target: { name: string; configs: Readonly<Record<string, string>> }
}

/** Whether any live broker deletes records as soon as their timestamps are older than the retention. */
export async function expiresByTimestamps({ zk, chroot }: Connections): Promise<boolean> {
  const { children } = await zk.retry(() => zk.getChildren(chroot + paths.brokerIds))
  for (const id of children.map(Number)) {
    const znode = await zk.retry(() => zk.getData(chroot + paths.broker(id))).catch(ifMissing)
    if (znode !== null && !retainsFromArrival(readBroker(id, znode.data))) return true
  }
  return false
}

/**
 * Checks the `--topic-config` overrides with which an interrupted restore is resumed. Returns an error
 * message if the overrides change the retention settings too late, when retention has already deleted
 * restored records. Otherwise returns null.
 */
export async function conflictOfOverrides(
  { cluster, reporter }: Connections,
  topic: RestoredTopic,
  { overrides, isComplete }: { overrides: Readonly<Record<string, string>>; isComplete: boolean },
): Promise<string | null> {
  const { name } = topic.target
  const keys = Object.keys(overrides)
  if (keys.length === 0) return null
  const entries = await cluster.retry(() => new Admin(cluster).describeConfigs({ type: 'topic', name }, keys))
  const changedKeys = entries.filter(entry => entry.value !== overrides[entry.name]).map(entry => entry.name)
  const changesRetention = changedKeys.some(key => retentionKeys.includes(key))
  if (changesRetention && (await withDeletedRecords(cluster, [topic])).size > 0)
    return `Retention has already deleted restored records of topic ${name}, and another retention cannot bring them back. Fix: delete the topic, and restore it again`
  if (isComplete && changedKeys.length > 0)
    reporter.warn(
      `Topic ${name} is already restored, and keeps its ${changedKeys.join(' and ')}. Fix: change its configuration with kafka-configs`,
    )
  return null
}

export async function warnOfDeletedRecords(
  { cluster, reporter }: Connections,
  topics: readonly RestoredTopic[],
): Promise<void> {
  for (const name of await withDeletedRecords(cluster, topics))
    reporter.warn(
      `Retention has already deleted restored records of topic ${name}. To keep all records, delete the topic, and restore it with --topic-config retention.ms=-1 --topic-config retention.bytes=-1`,
    )
}

/** Returns the names of the topics in which a partition has a higher log start offset than in the backup. */
async function withDeletedRecords(cluster: Cluster, topics: readonly RestoredTopic[]): Promise<Set<string>> {
  // Ignore topics with `cleanup.policy=compact`. If compaction has left a large offset gap before the first
  // record, the restored log starts after that gap, although no record is lost.
  const isOnlyCompacted = ({ source, target }: RestoredTopic) =>
    source.retention['cleanup.policy'] === 'compact' && !target.configs['cleanup.policy']?.includes('delete')
  const sources = new Map(
    topics.filter(topic => !isOnlyCompacted(topic)).map(({ source, target }) => [target.name, source]),
  )
  const partitions = [...sources].flatMap(([topic, source]) =>
    source.partitions.map((_, partition) => ({ topic, partition })),
  )
  const names = new Set<string>()
  for (const { topic, partition, offset } of await new Admin(cluster).listOffsets(partitions, 'earliest'))
    if (offset > sources.get(topic)!.partitions[partition]!.startOffset) names.add(topic)
  return names
}
