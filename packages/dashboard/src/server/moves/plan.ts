import { effectOf, type PartitionLoad, Planner, type Target } from '@vivarium/broker/internal/planner'
import { lackOfSpace } from '@vivarium/jobs/internal'
import type { MovePlan } from '../../api/moves.ts'

export type { PartitionLoad }

type Partitions = readonly PartitionLoad[]
type Brokers = readonly Target[]

/**
 * The maximum number of reassignments in a plan. A longer plan would be too long to review, and would be out
 * of date before its last reassignments start.
 */
const maxMoves = 500

/** Balances the brokers by data size or by write traffic. */
export function planBalance(partitions: Partitions, brokers: Brokers, by: 'size' | 'traffic'): MovePlan {
  const planner = new Planner(partitions, brokers, by === 'size' ? 'bytes' : 'bytesPerSecond')
  return planOf(planner.balance(), partitions, brokers)
}

/** Moves all replicas away from a broker that is to be removed. */
export function planEmptying(partitions: Partitions, brokers: Brokers, broker: number): MovePlan {
  const others = brokers.filter(({ id }) => id !== broker)
  const planner = new Planner(partitions, others).drain([broker])
  // Report a lack of space only if another broker could have taken the replica, that is, if some broker does
  // not host the partition yet.
  const stranded = planner
    .strandedOn([broker])
    .find(({ replicas }) => others.some(({ id }) => !replicas.includes(id)))
  if (stranded !== undefined) throw lackOfSpace(stranded)
  return planOf(planner, partitions, brokers)
}

export function planOf({ moves: all }: Planner, partitions: Partitions, brokers: Brokers): MovePlan {
  const moves = all
    .slice(0, maxMoves)
    .sort((a, b) => a.topic.localeCompare(b.topic) || a.partition - b.partition)
  const ids = brokers.map(({ id }) => id)
  return { moves, hasMore: all.length > maxMoves, brokers: effectOf(moves, partitions, ids) }
}

/** Adds the drained brokers, which are no targets of the plan, so that the plan still shows the whole cluster. */
export function withDrained(plan: MovePlan, partitions: Partitions, drained: readonly number[]): MovePlan {
  const brokers = [...plan.brokers, ...effectOf(plan.moves, partitions, drained)]
  return { ...plan, brokers: brokers.sort((a, b) => a.id - b.id), drained: [...drained] }
}
