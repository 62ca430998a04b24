import { tieredSettings, withoutSyncs } from '../../../../test-support/src/simulation/cluster.ts'
import { transactionLimits } from '../counting.ts'
import { disks } from '../faults.ts'
import { maintenanceLimits } from '../operator.ts'
import type { Features } from './features.ts'

/** The free space below which a broker refuses producers. */
export const reserveBytes = 150_000

export function settingsOf(features: Features) {
  return {
    ...maintenanceLimits,
    ...transactionLimits,
    ...(features.hasTiers && tieredSettings),
    ...(!features.isSynced && withoutSyncs),
    ...(features.hasTwoLogDirectories && { 'log.dirs': disks.join() }),
    'auto.create.topics.enable': 'true',
    'log.cleaner.dedupe.buffer.size': 2_000_000,
    'log.cleaner.delete.retention.ms': 1_000,
    'replica.fetch.max.bytes': 50_000,
    'vivarium.auto.rebalance.enable': String(features.hasAutoRebalance),
    'vivarium.auto.rebalance.broker.timeout.ms': 4_000,
    'vivarium.deleted.topic.retention.ms': features.expiresKeptTopics ? 8_000 : 3_600_000,
    'vivarium.disk.reserve.bytes': reserveBytes,
    // Idle fetches, heartbeats and checkpoints take most of a run's processor time, so they are rarer here.
    'replica.fetch.wait.max.ms': 1_000,
    'replica.lag.time.max.ms': 2_500,
    'replica.high.watermark.checkpoint.interval.ms': 2_000,
    'log.flush.offset.checkpoint.interval.ms': 3_000,
    'zookeeper.session.timeout.ms': 3_000,
    'vivarium.fast.failover.timeout.ms': 2_000,
  }
}
