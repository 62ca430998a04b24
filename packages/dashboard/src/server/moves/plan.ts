import { effectOf, type PartitionLoad, Planner, type Target } from '@vivarium/broker/internal/planner'
import type { MovePlan } from '../../api/moves.ts'

export type { PartitionLoad, Target }

type Partitions = readonly PartitionLoad[]
type Brokers = readonly Target[]

/** Most moves of one plan. A longer one could not be read, and its first part would be old before the last one begins. */
const maxMoves = 500

/** Evens out the brokers by the size of their data, or by what is written to them. */
export function planBalance(partitions: Partitions, brokers: Brokers, by: 'size' | 'traffic'): MovePlan {
  const planner = new Planner(partitions, brokers, by === 'size' ? 'bytes' : 'bytesPerSecond')
  return planOf(planner.balance(), partitions, brokers)
}

/** Moves everything away from a broker that is to leave. */
export function planEmptying(partitions: Partitions, brokers: Brokers, broker: number): MovePlan {
  const others = brokers.filter(({ id }) => id !== broker)
  return planOf(new Planner(partitions, others).drain([broker]), partitions, brokers)
}

/** Gives each partition `factor` replicas, which must not exceed the number of brokers. */
export function planReplication(partitions: Partitions, brokers: Brokers, factor: number): MovePlan {
  return planOf(new Planner(partitions, brokers).replicate(factor), partitions, brokers)
}

function planOf({ moves: all }: Planner, partitions: Partitions, brokers: Brokers): MovePlan {
  const moves = all
    .slice(0, maxMoves)
    .sort((a, b) => a.topic.localeCompare(b.topic) || a.partition - b.partition)
  const ids = brokers.map(({ id }) => id)
  return { moves, hasMore: all.length > maxMoves, brokers: effectOf(moves, partitions, ids) }
}
