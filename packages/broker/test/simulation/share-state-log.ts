import { decodeRecords } from '@vivarium/kafka-protocol'
import { during, type SimulatedCluster } from '../../../test-support/src/simulation/cluster.ts'
import { shareStateTopic } from '../../src/groups/share/state/coordinator.ts'
import { ProgressOfPartition } from '../../src/groups/share/state/progress-of-partition.ts'
import { readChange } from '../../src/groups/share/state/share-progress.ts'
import { readAll, replicasOf } from './replicas.ts'

/**
 * Describes the updates in `__share_group_state` that came from a deposed leader. Workers rarely notice one:
 * two of them must have the same record at that moment.
 */
export async function unfencedWrites(cluster: SimulatedCluster): Promise<string[]> {
  const replicas = replicasOf(cluster, shareStateTopic, 0)
  const { log } = replicas.find(({ isLeader }) => isLeader) ?? replicas[0]!
  const reading = readAll(cluster.brokers, log, log.logStartOffset)
  const state = new ProgressOfPartition()
  const problems: string[] = []
  for (const record of decodeRecords(await during(cluster.world, 'the share state is read', reading))) {
    const stored = readChange(record.key!, record.value)
    if (stored?.kind === 'update') {
      const { id, change } = stored
      const newest = state.get(id)?.progress.leaderEpoch ?? 0
      // The group coordinator writes without a leader epoch.
      if (change.leaderEpoch !== -1 && change.leaderEpoch < newest)
        problems.push(
          `the leader of epoch ${change.leaderEpoch} changed the share state of partition ${id.partition} in epoch ${newest}`,
        )
    }
    state.replay(record)
  }
  return problems
}
