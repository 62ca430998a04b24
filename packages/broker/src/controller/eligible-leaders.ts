import { minIsrKey } from '../metadata/min-isr.ts'
import { paths, readConfig } from '../metadata/zookeeper-layout.ts'
import type { ControlledPartition, ControllerContext, Leadership } from './controller-context.ts'
import { type Deciding, read } from './effects.ts'

/**
 * Computes the eligible leader replicas: the replicas outside the ISR that still have every committed record
 * (KIP-966). Nothing more is committed while the ISR is smaller than min.insync.replicas, so a replica that
 * leaves such an ISR keeps every committed record. For example with min.insync.replicas=2:
 *
 *     ISR 1,2,3            all replicas have every record
 *     ISR 1,2              3 is down, and falls behind
 *     ISR 1    eligible 2  2 is down, but has every committed record
 *     1 loses power and returns with fewer records: the ISR becomes 2, and 2 leads once it is back
 *
 * The eligible replicas are stored with the partition's state, in a field that Apache's controllers ignore
 * and drop.
 */
export function eligibleAfter(
  present: Leadership,
  next: Leadership,
  { minIsr, replicas }: { minIsr: number; replicas: readonly number[] },
): readonly number[] {
  // After an unclean election, the records of the former in-sync replicas no longer count.
  if (next.leaderRecoveryState === 1 || next.isr.length >= Math.min(minIsr, replicas.length)) return []
  const complete = new Set([...present.isr, ...present.eligibleLeaders])
  return [...complete].filter(id => replicas.includes(id) && !next.isr.includes(id))
}

/** min.insync.replicas of these partitions. */
export function* minIsrOf(
  context: ControllerContext,
  partitions: readonly ControlledPartition[],
): Deciding<Map<ControlledPartition, number>> {
  const topics = [...new Set(partitions.map(({ topic }) => topic))]
  const configs = yield* read(topics.map(topic => paths.config('topics', topic)))
  const own = new Map(
    topics.map((topic, at) => [
      topic,
      readConfig(paths.config('topics', topic), configs[at]?.data ?? null)[minIsrKey],
    ]),
  )
  const { settings, derivesMinIsr } = context
  return new Map(
    partitions.map(partition => {
      const { topic, origin } = partition
      return [
        partition,
        Number(own.get(topic) ?? settings.defaultMinIsr(topic, origin.length, derivesMinIsr)),
      ]
    }),
  )
}

/**
 * Returns the state of a partition after one of its brokers has restarted and may have lost records. If that
 * broker was the last in-sync replica, the eligible leader replicas replace it in the ISR. Returns null if
 * nothing changes.
 */
export function afterLoss(present: Leadership, broker: number): Leadership | null {
  const { isr, eligibleLeaders } = present
  const others = eligibleLeaders.filter(id => id !== broker)
  // Leaders accept a state that the controller has changed only with a new leader epoch.
  const leaderEpoch = present.leaderEpoch + 1
  if (isr.length === 1 && isr[0] === broker && others.length > 0)
    return { ...present, leader: -1, isr: others, eligibleLeaders: [], leaderEpoch }
  return others.length === eligibleLeaders.length
    ? null
    : { ...present, eligibleLeaders: others, leaderEpoch }
}

/**
 * Returns the state of a partition after min.insync.replicas may have changed, or null if nothing changes. If
 * the ISR is now large enough, its leader commits records that the eligible replicas lack.
 */
export function afterMinIsrChange(present: Leadership, minIsr: number): Leadership | null {
  const { leader, isr, eligibleLeaders, leaderEpoch } = present
  const isOvertaken = leader !== -1 && isr.length >= minIsr && eligibleLeaders.length > 0
  return isOvertaken ? { ...present, eligibleLeaders: [], leaderEpoch: leaderEpoch + 1 } : null
}
