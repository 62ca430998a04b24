import type { PlantedBug } from '../../packages/simulator/src/planted-bugs.ts'

/** Maps each system to the folder below `packages/` that has its scenario and the bugs to plant. */
export const systems = {
  servers: 'zookeeper-server/test/simulation',
  brokers: 'broker/test/simulation',
  operations: 'broker/test/simulation/operations',
  stories: 'broker/test/simulation/stories',
  mirror: 'backup/test/mirror',
  clients: 'kafka-client/test/simulation',
  recipes: 'zookeeper-client/test/simulation',
  streams: 'streams/test/simulation',
  monitor: 'monitor/test/simulation',
} as const
export type System = keyof typeof systems

export function fileOf(system: System, name: string): string {
  return String(new URL(`../../packages/${systems[system]}/${name}`, import.meta.url))
}

interface BugsToPlant {
  plantedBugs: Readonly<Record<string, PlantedBug>>
  /** Makes the simulation skip the seeds that would hardly find this bug. */
  focusOn?: (bug: string) => void
}

export function bugsToPlantIn(system: System): Promise<BugsToPlant> {
  return import(fileOf(system, 'planted-bugs.ts'))
}
