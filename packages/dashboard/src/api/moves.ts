import { z } from 'zod'

/** A planned reassignment of one partition. */
export interface PlannedMove {
  topic: string
  partition: number
  /** The replicas before and after the reassignment. The first replica is the preferred leader. */
  from: number[]
  to: number[]
  /** Bytes that have to be copied. */
  bytes: number
}

/** A broker's load, before or after the reassignments. */
export interface BrokerLoad {
  replicas: number
  leads: number
  bytes: number
  /**
   * The write rate of this broker's replicas, in bytes/s. With more than 1000 topics, measuring the rate
   * takes seconds. In such a cluster, the value is null unless the plan's goal is `traffic`.
   */
  bytesPerSecond: number | null
}

export interface MovePlan {
  moves: PlannedMove[]
  /** Whether further reassignments would help once this plan has finished. */
  hasMore: boolean
  brokers: { id: number; before: BrokerLoad; after: BrokerLoad }[]
  /** The brokers that get no replicas, because they are drained. Missing for the goal `replication`. */
  drained?: number[]
  /** Only for the goal `empty`. */
  drain?: DrainState
}

export interface DrainState {
  /** Whether the controller places no new replicas on the broker. */
  isDrained: boolean
  /** Why the controller cannot drain the broker; null if it can. */
  obstacle: string | null
  warnings: string[]
}

/** A reassignment in progress. */
export interface MoveProgress {
  topic: string
  partition: number
  adding: number[]
  removing: number[]
  /**
   * The bytes that the new replicas have copied so far, out of `totalBytes`; null while a broker does not
   * respond.
   */
  copiedBytes: number | null
  totalBytes: number | null
}

/** The state of the controller's rebalancer, which `vivarium rebalance` and `vivarium drain` start. */
export interface RebalanceStatus {
  isRunning: boolean
  /** The brokers that get no new replicas. They stay drained after the rebalance has ended. */
  drained: number[]
  /**
   * The number of partitions that remain to be reassigned, including reassignments that have not started yet.
   */
  partitionsLeft: number
  bytesLeft: number
  /** The reason why the rebalance is waiting; null if it makes progress. */
  problem: string | null
}

export interface RunningMoves {
  moves: MoveProgress[]
  /** Replication throttle, in bytes/s; null if there is none. */
  limit: number | null
}

export const planQuery = z
  .object({
    /**
     * `size` and `traffic` balance the brokers; `empty` drains `broker`; `replication` sets the replication
     * factor of `topic` to `replicas`.
     */
    goal: z.enum(['size', 'traffic', 'empty', 'replication']),
    topic: z.string().min(1).optional(),
    replicas: z.coerce.number<string>().int().min(1).max(100).optional(),
    broker: z.coerce.number<string>().int().min(0).optional(),
  })
  .refine(({ goal, broker }) => goal !== 'empty' || broker !== undefined, {
    path: ['broker'],
    error: 'is missing: it says which broker to drain',
  })
  .refine(
    ({ goal, topic, replicas }) => goal !== 'replication' || (topic !== undefined && replicas !== undefined),
    {
      path: ['topic'],
      error: 'and `replicas` are needed to change a replication factor',
    },
  )
export type PlanQuery = z.output<typeof planQuery>

const brokers = z.array(z.number().int().min(0)).min(1).max(100)
const limit = z.number().int().min(1_000, 'must be at least 1000: slower copies never catch up').nullable()

export const newMoves = z.strictObject({
  moves: z
    .array(
      z.strictObject({ topic: z.string(), partition: z.number().int().min(0), from: brokers, to: brokers }),
    )
    .min(1)
    .max(1_000),
  /** Replication throttle, in bytes/s. */
  limit: limit.default(null),
})
export type NewMoves = z.output<typeof newMoves>

export const moveLimit = z.strictObject({ limit })

export const drainedBroker = z.strictObject({ broker: z.int().min(0) })
export const newDrain = drainedBroker.extend({ limit: limit.default(null) })
