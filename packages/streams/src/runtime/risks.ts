import { TopologyError } from './partitions.ts'

/**
 * A condition that causes wrong results, unless the user knows better.
 * - `different-partitioners`: joined topics have equal keys in different partitions.
 * - `split-keys`: merged topics with different numbers of partitions feed a step with state.
 * - `expiring-global-tables`: retention deletes rows from the topic of a global table.
 * - `rewound-offsets`: a tool has moved the offsets back to records that the state already has.
 * - `recreated-tables`: the topic of a table was deleted and created again, and the table still has the old rows.
 * - `closed-windows`: a run with `untilEnd` has emitted final results, which further records can no longer change.
 */
export type Risk =
  | 'different-partitioners'
  | 'split-keys'
  | 'expiring-global-tables'
  | 'rewound-offsets'
  | 'recreated-tables'
  | 'closed-windows'

/** Throws a TopologyError, or warns if the risk is tolerated. `problem` includes its fix. */
export type Refuse = (risk: Risk, problem: string) => void

export function refusing(tolerated: readonly Risk[] | undefined, warn: (message: string) => void): Refuse {
  return (risk, problem) => {
    if (tolerated?.includes(risk)) warn(problem)
    else throw new TopologyError(`${problem}. To go on regardless, start with tolerate: ['${risk}']`)
  }
}
