import type { ConfigKey } from '@vivarium/platform'
import {
  brokerSynonyms,
  type ConfigInForce,
  type ConfigSynonym,
  configSource,
  configText,
} from '../settings/config-values.ts'
import { boolean, checked, double, int, list, long, longest, string } from '../settings/declare.ts'
import { brokerKeys } from '../settings/keys.ts'
import {
  gzipLevelProblem,
  storedCompressions,
  throttledReplicasProblem,
  versionProblem,
} from '../settings/value-checks.ts'
import type { BrokerSettings } from '../settings.ts'
import { minIsrKey } from './min-isr.ts'

/**
 * A broker setting that supplies the value for topics without an override. Multiplying by `scale` converts
 * the setting to the unit of the topic configuration, for example from hours to milliseconds.
 */
interface Synonym {
  key: keyof typeof brokerKeys
  scale: number
}

/** A key of topic configurations. */
export interface TopicKey {
  key: ConfigKey<unknown>
  /**
   * The broker settings that supply this key's value for a topic without an override, highest precedence
   * first. If none of them is set, the default of the last setting applies. If the list is empty, the key's
   * own default applies.
   */
  synonyms: readonly Synonym[]
}

const hourMs = 3_600_000

function topicKey(
  key: ConfigKey<unknown>,
  ...synonyms: (keyof typeof brokerKeys | [keyof typeof brokerKeys, number])[]
): TopicKey {
  return {
    key,
    synonyms: synonyms.map(synonym =>
      typeof synonym === 'string' ? { key: synonym, scale: 1 } : { key: synonym[0], scale: synonym[1] },
    ),
  }
}

/**
 * All topic configuration keys of Kafka 3.9 (its class LogConfig), each with the broker settings that provide
 * its default.
 */
// biome-ignore format: one line for each key
export const topicKeys: Readonly<Record<string, TopicKey>> = {
  'cleanup.policy': topicKey(list(['delete'], 'Cleanup policy. delete: delete old records. compact: keep the latest record of each key.', { oneOf: ['delete', 'compact'] }), 'log.cleanup.policy'),
  'compression.type': topicKey(string('producer', 'Compression of stored records: uncompressed, gzip, snappy, lz4, zstd, or producer (as sent).', { oneOf: storedCompressions }), 'compression.type'),
  'compression.gzip.level': topicKey(checked(int(-1, 'Compression level of gzip: 1 to 9, or -1 for the default.', { min: -1, max: 9 }), gzipLevelProblem), 'compression.gzip.level'),
  'compression.lz4.level': topicKey(int(9, 'Compression level of lz4: 1 to 17.', { min: 1, max: 17 }), 'compression.lz4.level'),
  'compression.zstd.level': topicKey(int(3, 'Compression level of zstd: -131072 to 22.', { min: -131072, max: 22 }), 'compression.zstd.level'),
  'delete.retention.ms': topicKey(long(86400000, 'How long compaction keeps tombstones, so that consumers can see deletions.', { min: 0 }), 'log.cleaner.delete.retention.ms'),
  'errors.deadletterqueue.group.enable': topicKey(boolean(false, 'Whether share groups may use this topic as their dead letter queue (KIP-1191).')),
  'file.delete.delay.ms': topicKey(long(60000, 'How long the files of a deleted segment stay on disk.', { min: 0 }), 'log.segment.delete.delay.ms'),
  'flush.messages': topicKey(long(1, 'Upper limit for the records between two syncs. Below 2147483647, each write is synced before it is acknowledged; from there on, a power loss can lose acknowledged records.', { min: 1 }), 'log.flush.interval.messages'),
  'flush.ms': topicKey(long(longest, 'Time after which a partition that does not sync each write is synced.', { min: 0 }), 'log.flush.interval.ms', 'log.flush.scheduler.interval.ms'),
  'follower.replication.throttled.replicas': topicKey(checked(list([], 'Replicas whose replication is throttled: `partition:broker,…` or `*`.'), throttledReplicasProblem)),
  'index.interval.bytes': topicKey(int(4096, 'Bytes of records between two entries of the offset index.', { min: 0 }), 'log.index.interval.bytes'),
  'leader.replication.throttled.replicas': topicKey(checked(list([], 'Replicas whose replication is throttled: `partition:broker,…` or `*`.'), throttledReplicasProblem)),
  'local.retention.bytes': topicKey(long(-2, 'Local retention size: the size of a partition on local disk above which segments are kept only in remote storage; -2: retention.bytes.', { min: -2 }), 'log.local.retention.bytes'),
  'local.retention.ms': topicKey(long(-2, 'Local retention time: how long segments stay on local disk once they are in remote storage; -2: retention.ms.', { min: -2 }), 'log.local.retention.ms'),
  'max.compaction.lag.ms': topicKey(long(longest, 'Records older than this are compacted, regardless of min.cleanable.dirty.ratio.', { min: 1 }), 'log.cleaner.max.compaction.lag.ms'),
  'max.message.bytes': topicKey(int(1048588, 'Maximum size of a record batch.', { min: 0 }), 'message.max.bytes'),
  'message.downconversion.enable': topicKey(boolean(true, 'Whether to down-convert records for consumers older than Kafka 0.11.'), 'log.message.downconversion.enable'),
  'message.format.version': topicKey(checked(string('3.0-IV1', 'Ignored: records are always stored in the newest format.'), versionProblem), 'log.message.format.version'),
  'message.timestamp.after.max.ms': topicKey(long(longest, 'How far a record’s timestamp may be ahead of the broker’s clock.', { min: 0 }), 'log.message.timestamp.after.max.ms'),
  'message.timestamp.before.max.ms': topicKey(long(longest, 'How far a record’s timestamp may be behind the broker’s clock.', { min: 0 }), 'log.message.timestamp.before.max.ms'),
  'message.timestamp.difference.max.ms': topicKey(long(longest, 'Deprecated. How far a record’s timestamp may differ from the broker’s clock.', { min: 0 }), 'log.message.timestamp.difference.max.ms'),
  'message.timestamp.type': topicKey(string('CreateTime', 'Timestamp type of records. CreateTime: the producer’s clock. LogAppendTime: the broker’s clock.', { oneOf: ['CreateTime', 'LogAppendTime'] }), 'log.message.timestamp.type'),
  'min.cleanable.dirty.ratio': topicKey(double(0.5, 'Minimum dirty ratio: a partition is compacted once this fraction of its bytes is new since the last compaction.', { min: 0, max: 1 }), 'log.cleaner.min.cleanable.ratio'),
  'min.compaction.lag.ms': topicKey(long(0, 'Records younger than this are not compacted.', { min: 0 }), 'log.cleaner.min.compaction.lag.ms'),
  'min.insync.replicas': topicKey(int(1, 'Minimum number of in-sync replicas for a write with acks=all to succeed. If neither the topic nor the broker sets it, it is 2 for a partition with three or more replicas, and otherwise 1.', { min: 1 }), 'min.insync.replicas'),
  'preallocate': topicKey(boolean(false, 'Whether new segment files are preallocated at their full size.'), 'log.preallocate'),
  'remote.storage.enable': topicKey(boolean(false, 'Whether to copy closed segments to remote storage (tiered storage).')),
  'remote.log.copy.disable': topicKey(boolean(false, 'Whether to stop copying segments to remote storage. Those already there stay readable.')),
  'remote.log.delete.on.disable': topicKey(boolean(false, 'Confirms that remote.storage.enable=false deletes the records that are only in remote storage.')),
  'retention.bytes': topicKey(long(-1, 'Retention size: the size of a partition above which its oldest segments are deleted; -1: no limit.'), 'log.retention.bytes'),
  'retention.ms': topicKey(long(604800000, 'Retention time: older records are deleted; -1: no limit.', { min: -1 }), 'log.retention.ms', ['log.retention.minutes', 60000], ['log.retention.hours', hourMs]),
  'segment.bytes': topicKey(int(1073741824, 'Size at which a new log segment is rolled.', { min: 14 }), 'log.segment.bytes'),
  'segment.index.bytes': topicKey(int(10485760, 'Maximum size of a segment’s index file.', { min: 4 }), 'log.index.size.max.bytes'),
  'segment.jitter.ms': topicKey(long(0, 'Maximum random jitter subtracted from segment.ms, so that partitions do not all roll at once.', { min: 0 }), 'log.roll.jitter.ms', ['log.roll.jitter.hours', hourMs]),
  'segment.ms': topicKey(long(604800000, 'Age at which a new log segment is rolled.', { min: 1 }), 'log.roll.ms', ['log.roll.hours', hourMs]),
  'unclean.leader.election.enable': topicKey(boolean(false, 'Whether an out-of-sync replica may become leader when no in-sync replica is alive. This loses records.'), 'unclean.leader.election.enable'),
}

/** Returns why a topic configuration is invalid, or null. */
export function topicConfigProblem(config: Readonly<Record<string, string>>): string | null {
  const parsed: Record<string, unknown> = {}
  for (const [name, text] of Object.entries(config)) {
    const known = topicKeys[name]
    if (known === undefined) return `Unknown topic config name: ${name}`
    try {
      parsed[name] = known.key.parse(text.trim())
    } catch (error) {
      return `Invalid value ${text} for configuration ${name}: it ${(error as Error).message}`
    }
  }
  const min = parsed['min.compaction.lag.ms']
  const max = parsed['max.compaction.lag.ms']
  if (typeof min === 'number' && typeof max === 'number' && min > max) {
    return `conflict topic config setting min.compaction.lag.ms (${min}) > max.compaction.lag.ms (${max})`
  }
  return null
}

/**
 * The value of a topic's key, in the unit of that key, and where it comes from. `defaultMinIsr` is the minimum of
 * in-sync replicas that the topic would have without one of its own.
 */
export function topicSetting(
  settings: BrokerSettings,
  own: ReadonlyMap<string, string>,
  name: string,
  defaultMinIsr = settings.values[minIsrKey],
): ConfigInForce {
  const { key, synonyms: ofBroker } = topicKeys[name]!
  const synonyms: ConfigSynonym[] = []
  const text = own.get(name)
  if (text !== undefined) synonyms.push({ name, value: text, source: configSource.topic })
  if (name === minIsrKey && defaultMinIsr !== settings.values[minIsrKey]) {
    synonyms.push({ name, value: String(defaultMinIsr), source: configSource.default })
    return { value: synonyms[0]!.value, source: synonyms[0]!.source, synonyms }
  }
  // Only the default of the last synonym applies.
  for (const synonym of ofBroker) synonyms.push(...brokerSynonyms(settings, synonym.key).slice(0, -1))
  const last = ofBroker.at(-1)?.key
  const fallback =
    (last === undefined ? null : (brokerKeys[last] as ConfigKey<unknown>).default) ?? key.default
  synonyms.push({ name: last ?? name, value: configText(fallback), source: configSource.default })
  const { name: from, value, source } = synonyms[0]!
  const scale = ofBroker.find(synonym => synonym.key === from)?.scale ?? 1
  return { value: value === null ? null : scaled(value, scale), source, synonyms }
}

function scaled(text: string, scale: number): string {
  if (scale === 1) return text
  const value = Number(text)
  // −1 means "unlimited" in every unit.
  return String(value < 0 ? value : value * scale)
}
