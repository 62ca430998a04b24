// The record in which the chart's Job tells the ZooKeeper pods about a resized ensemble. It is stored in a
// Secret, and reaches each container as VIVARIUM_ENSEMBLE. `tasks/resize-ensemble.ts` explains the design.

export const ensembleVariable = 'VIVARIUM_ENSEMBLE'

export interface EnsembleRecord {
  /** The value of `vivarium.reconfig.password`. */
  readonly password: string
  /** The `server.N=…` lines of the members. They replace ZOO_SERVERS, which changes only after the resize. */
  readonly members: readonly string[]
  /** Whether all members have restarted with this record, and so accept a reconfiguration. */
  readonly isActive: boolean
  /** The server that is about to be added. */
  readonly joiner?: {
    readonly line: string
    /** The server sets its old data aside once for each value. It keeps its data if the value is null. */
    readonly attempt: string | null
  }
}

/** Returns the N of a line `server.N=…`. */
export function serverIdOf(line: string): number {
  return Number(/^server\.(\d+)=/.exec(line)?.[1])
}
