import type { Chance } from '@vivarium/simulator'
import { tieredSettings, withoutSyncs } from '../../../../test-support/src/simulation/cluster.ts'
import { transactionLimits } from '../counting.ts'
import { shareLimits } from '../jobs.ts'

export type Premise = ReturnType<typeof drawPremise>

/** Draws what is fixed before a story begins. Most stories have the default durability and failover. */
export function drawPremise(chance: Chance) {
  const shape = chance.pick(['plain', 'plain', 'plain', 'compacted', 'tiered'] as const)
  const subjects = ['records', 'transactions', 'offsets', 'share groups'] as const
  return {
    shape,
    // The workers of the share group expect that no record is compacted away.
    subject: chance.pick(shape === 'compacted' ? subjects.slice(0, -1) : subjects),
    durability: chance.happens(0.7) ? 'default' : chance.pick(['no syncs', 'min.insync.replicas=1'] as const),
    folders: chance.happens(0.3) ? ['/kafka/a', '/kafka/b'] : ['/kafka/a'],
    servers: chance.happens(0.2) ? 3 : 1,
    hasFastFailover: chance.happens(0.85),
    /** Whether ZooKeeper's responses to the brokers' writes get lost, so that the writes are sent again. */
    losesResponses: chance.happens(0.33),
    /** Whether the journal keeps its copies for the whole story, so that they outlast truncations. */
    hasLongJournal: chance.happens(0.5),
    segmentBytes: shape === 'compacted' ? 200 : chance.pick([200, 4_000]),
  }
}

const quickCompaction = {
  'log.cleanup.policy': 'compact',
  'log.cleaner.backoff.ms': 100,
  'log.cleaner.delete.retention.ms': 200,
  'log.cleaner.min.cleanable.ratio': 0.01,
  'log.cleaner.dedupe.buffer.size': 2_000_000,
}

const quickTiering = {
  ...tieredSettings,
  'rlmm.config.remote.log.metadata.topic.num.partitions': 1,
  'remote.log.manager.task.interval.ms': 200,
}

export function settingsOf({ shape, durability, folders, hasFastFailover, hasLongJournal }: Premise) {
  return {
    ...transactionLimits,
    ...shareLimits,
    'log.dirs': folders.join(),
    'log.retention.ms': -1,
    // Idle brokers cost little with these intervals.
    'replica.fetch.wait.max.ms': 1_000,
    'replica.high.watermark.checkpoint.interval.ms': 3_000,
    'log.flush.offset.checkpoint.interval.ms': hasLongJournal ? 60_000 : 3_000,
    'vivarium.deleted.topic.retention.ms': 3_600_000,
    'vivarium.disk.reserve.bytes': 40_000,
    ...(!hasFastFailover && { 'vivarium.fast.failover.enable': 'false' }),
    ...(durability === 'no syncs' && withoutSyncs),
    ...(durability === 'min.insync.replicas=1' && { 'min.insync.replicas': 1 }),
    ...(shape === 'compacted' && quickCompaction),
    ...(shape === 'tiered' && quickTiering),
    ...(shape !== 'plain' && { 'log.initial.task.delay.ms': 100, 'log.segment.delete.delay.ms': 300 }),
  }
}

export function topicConfigsOf({ shape, segmentBytes }: Premise): { name: string; value: string }[] {
  const configs = {
    'segment.bytes': String(segmentBytes),
    ...(shape === 'tiered' && { 'remote.storage.enable': 'true', 'local.retention.bytes': '100' }),
  }
  return Object.entries(configs).map(([name, value]) => ({ name, value }))
}
