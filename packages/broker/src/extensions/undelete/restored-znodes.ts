import type { Operation } from '@vivarium/zookeeper-client'
import type { KeptTopic } from '../../metadata/kept-topic-znode.ts'
import {
  paths,
  writeConfig,
  writeConfigChange,
  writePartitionState,
  writeTopic,
} from '../../metadata/zookeeper-layout.ts'

type Brokers = readonly number[]

/** The brokers from which a partition is restored. */
export interface Sources {
  /** The brokers with the longest log. */
  readonly isr: Brokers
  /** The other brokers that have every committed record (`controller/eligible-leaders.ts`). */
  readonly eligibleLeaders: Brokers
}

/**
 * Chooses the replicas and the ISR of an undeleted partition. `complete` lists the brokers that have all of
 * the partition's records.
 *
 * A reassignment that was in progress at the deletion is treated as cancelled. If only newly added replicas
 * have all records, one of them replaces the last original replica, so that the replication factor stays the
 * same.
 */
function placementOf(replicas: Brokers, complete: Brokers): { replicas: Brokers; isr: Brokers } {
  const isr = complete.filter(id => replicas.includes(id))
  if (isr.length > 0) return { replicas, isr }
  return { replicas: [complete[0]!, ...replicas.slice(0, -1)], isr: [complete[0]!] }
}

/**
 * The operations that create the znodes of an undeleted topic. The controller then elects the leaders. A change of
 * the configuration that raced with the deletion may have left its znode behind, which is then replaced.
 */
export function restoredZnodes(
  { name, topicId, config, partitions }: KeptTopic,
  sources: readonly Sources[],
  { hasConfig }: { hasConfig: boolean },
): Operation[] {
  const create = (path: string, data: string | null = null) => ({ op: 'create', path, data }) as const
  const placements = partitions.map(({ replicas }, index) => placementOf(replicas, sources[index]!.isr))
  const assignments = placements.map(({ replicas }) => ({ replicas, adding: [], removing: [] }))
  const leaderless = { leader: -1, leaderRecoveryState: 0, controllerEpoch: 0 }
  const states = placements.map(({ replicas, isr }, index) => ({
    ...leaderless,
    isr,
    eligibleLeaders: sources[index]!.eligibleLeaders.filter(id => replicas.includes(id)),
  }))
  return [
    { op: hasConfig ? 'setData' : 'create', path: paths.config('topics', name), data: writeConfig(config) },
    create(paths.topic(name), writeTopic({ topicId, partitions: new Map(assignments.entries()) })),
    create(paths.partitions(name)),
    ...partitions.flatMap(({ leaderEpoch }, index) => [
      create(paths.partition(name, index)),
      create(paths.partitionState(name, index), writePartitionState({ ...states[index]!, leaderEpoch })),
    ]),
    {
      ...create(paths.configChangePrefix, writeConfigChange(`topics/${name}`)),
      mode: 'persistent-sequential',
    },
  ]
}
