/**
 * The answer of a consumer, a queue or a stream application to liveness and readiness probes. It needs no I/O, and
 * depends on neither the brokers nor the program's dependencies, because a restart would cure neither.
 */
export interface Health {
  /** False if the process should be restarted: its loop has ended, or a call of the program hangs. */
  readonly isAlive: boolean
  /** True from the end of the start until closing begins, as long as it is alive. */
  readonly isReady: boolean
  /** Why it is not alive or not ready; null if it is both. */
  readonly reason: string | null
}

export const healthy: Health = Object.freeze({ isAlive: true, isReady: true, reason: null })

export function notReady(reason: string): Health {
  return { isAlive: true, isReady: false, reason }
}

export function notAlive(reason: string): Health {
  return { isAlive: false, isReady: false, reason }
}
