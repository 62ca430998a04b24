import type { Clock, Timer } from '@vivarium/platform'
import type { Process } from '../../../test-support/src/simulation/host.ts'
import { Cluster, type ClusterOptions } from '../../src/index.ts'

/**
 * Runs a program with a client, closes the client, and checks that no timer of the client is left, because that
 * would keep a real process alive.
 */
export async function runToExit(
  process: Process,
  options: Partial<ClusterOptions>,
  program: (cluster: Cluster) => Promise<void>,
): Promise<void> {
  const real = process.clusterOptions.clock!
  /** The pending timers, each with the stack that has set it. */
  const pending = new Set<Error>()
  const watch =
    (kind: 'after' | 'every') =>
    (ms: number, task: () => void): Timer => {
      const origin = new Error(`a timer of ${ms} ms`)
      pending.add(origin)
      const timer = real[kind](ms, () => {
        if (kind === 'after') pending.delete(origin)
        task()
      })
      return {
        cancel: () => {
          pending.delete(origin)
          timer.cancel()
        },
      }
    }
  const clock: Clock = { ...real, after: watch('after'), every: watch('every') }
  try {
    await using cluster = new Cluster({ ...process.clusterOptions, ...options, clock })
    await program(cluster)
  } finally {
    await process.pause(1_100)
    for (const origin of pending) process.blame(`it cannot exit because of ${origin.stack}`)
  }
}
