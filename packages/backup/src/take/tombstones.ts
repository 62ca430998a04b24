/**
 * Decides whether a tombstone that was written after one cut can have expired before a later cut.
 *
 * Brokers keep a tombstone or a transaction marker for at least `delete.retention.ms`. Knowing this setting
 * at the two cuts is not enough, because operators sometimes lower it temporarily in order to erase personal
 * data. Each cut therefore also records a version of everything that determines the setting. The version
 * contains the zxid of the topic's configuration. If the topic uses the brokers' default, the version also
 * contains the zxids of the brokers' dynamic configurations and of their last restart. If the version is the
 * same at both cuts, the setting has not changed in between.
 */
import { paths } from '@vivarium/broker/metadata'
import type { Cluster } from '@vivarium/kafka-client'
import { checked } from '@vivarium/kafka-client/internal'
import { describeConfigs } from '@vivarium/kafka-protocol'
import type { Connections } from '../connections.ts'
import { inParallel } from '../parallel.ts'
import type { TombstoneRetention } from '../repository/format.ts'
import { ifMissing } from '../znodes/paths.ts'

const retentionKey = 'delete.retention.ms'
const topicResource = 2
const concurrentReads = 256

export interface RetentionAtCut extends TombstoneRetention {
  readonly timeMs: number
}

/**
 * Whether a tombstone that was written after `earlier` may have expired by `later`. Pass null for `earlier`
 * if the tombstone's age is unknown, as in the first backup of a partition.
 */
export function mayHaveExpired(earlier: RetentionAtCut | null, later: RetentionAtCut): boolean {
  if (earlier === null || earlier.configVersion !== later.configVersion) return true
  return later.timeMs - earlier.timeMs >= Math.min(earlier.retentionMs, later.retentionMs)
}

/**
 * Reads the effective `delete.retention.ms` of each topic. `configs` must hold the topic's configuration
 * overrides.
 */
export async function readTombstoneRetention(
  { cluster, zk, chroot }: Connections,
  topics: readonly { name: string; configs: Record<string, string> }[],
): Promise<Map<string, TombstoneRetention>> {
  const statOf = (path: string) => zk.retry(() => zk.exists(chroot + path))
  await zk.retry(() => zk.sync())
  const configured = await zk.retry(() => zk.getChildren(chroot + paths.configs('brokers'))).catch(ifMissing)
  const brokerPaths = (configured?.children ?? []).map(entity => paths.config('brokers', entity))
  const stats = await Promise.all([paths.brokerIds, paths.configs('brokers'), ...brokerPaths].map(statOf))
  let brokersVersion = 0n
  for (const zxid of stats.flatMap(stat => (stat === null ? [] : [stat.mzxid, stat.pzxid])))
    if (zxid > brokersVersion) brokersVersion = zxid
  const withDefault = topics.find(({ configs }) => configs[retentionKey] === undefined)
  const defaultMs = withDefault === undefined ? 0 : await shortestRetentionMs(cluster, withDefault.name)

  const retentions = new Map<string, TombstoneRetention>()
  const readTopic = async ({ name, configs }: (typeof topics)[number]) => {
    const topicVersion = (await statOf(paths.config('topics', name)))?.mzxid ?? 0n
    const own = configs[retentionKey]
    if (own !== undefined)
      retentions.set(name, { retentionMs: Number(own), configVersion: `${topicVersion}` })
    else retentions.set(name, { retentionMs: defaultMs, configVersion: `${topicVersion} ${brokersVersion}` })
  }
  await inParallel(topics, readTopic, Math.min(topics.length, concurrentReads))
  return retentions
}

/**
 * Returns the lowest `delete.retention.ms` that any broker applies to the topic. Every broker is asked,
 * because their defaults can differ.
 */
async function shortestRetentionMs(cluster: Cluster, topic: string): Promise<number> {
  const resources = [{ resourceType: topicResource, resourceName: topic, configurationKeys: [retentionKey] }]
  const ask = async (broker: number) => {
    const { results } = await cluster.broker(broker, describeConfigs, { resources })
    return Number(checked(results[0]!, `Describing topic ${topic}`).configs[0]?.value ?? 0)
  }
  const values = await Promise.all(Array.from(cluster.brokers.keys(), ask))
  return values.length === 0 ? 0 : Math.min(...values)
}
