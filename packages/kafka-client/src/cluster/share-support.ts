import { shareGroupHeartbeat } from '@vivarium/kafka-protocol'
import { KafkaError } from '../common/errors.ts'
import { anyBroker } from './any-broker.ts'
import type { Cluster } from './cluster.ts'

/**
 * The range of versions of the share group requests that Kafka 4.1 and later use. Lower versions belong to
 * preview releases.
 */
export const shareGroupVersions = [1, 99] as const

/** Throws an error that says what to do if the cluster is too old for share groups. */
export async function needShareGroups(cluster: Cluster): Promise<void> {
  const broker = await anyBroker(cluster)
  if (broker.versionOf(shareGroupHeartbeat, shareGroupVersions) !== null) return
  throw new KafkaError(
    'this cluster has no share groups, which queues need: upgrade it to Apache Kafka 4.2 or newer, or read with a GroupConsumer',
  )
}

/** Whether the brokers are Apache's, whose share groups skip old records, read aborted ones and drop failed ones. */
export function hasApacheDefaults(cluster: Cluster): boolean {
  // Only Apache's clusters without ZooKeeper have this feature.
  return cluster.levelOf('metadata.version') > 0
}

export function switchedOff(cluster: Cluster): KafkaError {
  const fix = hasApacheDefaults(cluster)
    ? 'run `kafka-features.sh --bootstrap-server … upgrade --feature share.version=1`'
    : 'all its live brokers must be of Vivarium, and their `group.coordinator.rebalance.protocols` must name `share`'
  return new KafkaError(`share groups, which queues need, are switched off in this cluster: ${fix}`)
}
