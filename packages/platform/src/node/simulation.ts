import type { Clock } from '../clock.ts'
import type { Network } from '../network.ts'

/** The clock and the networks of a process that `simulate` runs. */
export interface SimulatedProcess {
  readonly clock: Clock
  readonly kafka: Network
  readonly zookeeper: Network
}

/**
 * The global key under which clients find a running simulation. A module variable would not work, because a
 * client may be bundled separately from the simulation.
 */
export const simulationKey = Symbol.for('vivarium.simulatedProcess')

/** Returns the simulated process that the calling code belongs to, if any. */
export function simulatedProcess(): SimulatedProcess | undefined {
  return (globalThis as { [simulationKey]?: () => SimulatedProcess | undefined })[simulationKey]?.()
}
