import { errorCode, errorName } from '@vivarium/kafka-protocol'
import { resignReplicas } from '@vivarium/kafka-protocol/internal'
import type { BrokerChannels } from '../cluster/broker-channels.ts'
import type { MetadataCache } from '../metadata/metadata-cache.ts'
import type { Partition } from './partition.ts'

export interface ResigningBroker {
  readonly id: number
  readonly metadata: MetadataCache
  readonly controlChannels: BrokerChannels
}

/**
 * Asks the controller to make these in-sync replicas the leaders. A follower names its present leader, and then
 * leaves the ISR. Nothing happens while no controller is known, so call this until the roles have changed.
 */
export async function resign(
  { id, metadata, controlChannels }: ResigningBroker,
  successors: ReadonlyMap<Partition, number>,
): Promise<void> {
  if (successors.size === 0 || metadata.controllerId === null) return
  const partitions = Array.from(successors, ([{ topic, partition, leaderEpoch }, successor]) => ({
    topic,
    partition,
    leaderEpoch,
    successor,
  }))
  const { errorCode: code } = await controlChannels.request(
    metadata.controllerId,
    resignReplicas,
    0,
    { brokerId: id, partitions },
    { timeoutMs: 5_000, purpose: 'resignation' },
  )
  if (code !== errorCode.NONE) throw new Error(`the controller returned ${errorName(code)}`)
}
