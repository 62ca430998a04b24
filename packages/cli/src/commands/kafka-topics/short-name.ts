// The features that `vivarium topics` has in addition to Apache's kafka-topics.sh.
import { Admin, type Cluster, KafkaError } from '@vivarium/kafka-client'
import { counted } from '@vivarium/platform/internal/base'
import { typed } from '../../installation.ts'
import type { listTopics } from '../../kafka-tools/topics-by-broker.ts'
import type { Output } from '../../tool/output.ts'
import { formatDuration } from '../../tool/quantities.ts'

type Topics = Awaited<ReturnType<typeof listTopics>>

/**
 * Prints the topics as a table for a terminal. If `hidesSystem` is true, omits the system topics, as the
 * dashboard's Topics page does.
 */
export async function printTopicTable(all: Topics, hidesSystem: boolean, out: Output): Promise<void> {
  // Import this module lazily, so that the actions that do not need it start faster.
  const { isSystemTopic } = await import('@vivarium/monitor/internal/system-topics')
  const shown = all.filter(({ name }) => !(hidesSystem && isSystemTopic(name!)))
  const rows = shown.map(({ name, partitions }) => [
    name!,
    partitions.length,
    partitions[0]?.replicaNodes.length ?? 0,
  ])
  if (rows.length > 0) out.text(out.table(['topic', 'partitions', 'replicas'], rows))
  const hidden = all.length - shown.length
  if (hidden > 0)
    out.notice(`${counted(shown.length, 'topic')}. Add --internal for ${counted(hidden, 'system topic')}.`)
  else if (rows.length === 0) out.notice('There is no such topic.')
}

/** Tells the user that the topics were deleted, and whether `vivarium undelete` can bring them back. */
export async function reportDeletion(cluster: Cluster, names: readonly string[], out: Output): Promise<void> {
  const keptMs = await retentionOfDeletedTopics(cluster)
  for (const name of names) {
    const way = `For ${formatDuration(keptMs ?? 0)}, this brings it back: ${typed.vivarium} undelete ${name}`
    const outlook = keptMs === null ? '' : keptMs > 0 ? ` ${way}` : ' The brokers keep no deleted topics.'
    out.notice(`Deleted topic ${name}.${outlook}`)
  }
}

/**
 * Returns how many milliseconds the brokers keep deleted topics, or null if the user may not read the broker
 * configuration. Returns 0 for Apache's brokers, which do not keep deleted topics.
 */
async function retentionOfDeletedTopics(cluster: Cluster): Promise<number | null> {
  try {
    const [id] = cluster.brokers.keys()
    const key = 'vivarium.deleted.topic.retention.ms'
    const [entry] = await new Admin(cluster).describeConfigs({ type: 'broker', name: `${id}` }, [key])
    return Number(entry?.value ?? 0)
  } catch (error) {
    if (error instanceof KafkaError) return null
    throw error
  }
}
