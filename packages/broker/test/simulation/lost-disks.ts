import type { SimulatedCluster } from '../../../test-support/src/simulation/cluster.ts'
import type { SimulatedStore } from '../../../test-support/src/simulation/remote-store.ts'
import { isWhole } from './replicas.ts'

const dayMs = 24 * 3_600_000

/**
 * Makes all replicas of a tiered topic without retention come back empty, two days later, while the list of
 * its remote segments survives. Returns the objects that the brokers then delete: they are the only copy of
 * its records.
 */
export async function objectsLostWithDisks(
  cluster: SimulatedCluster,
  store: SimulatedStore,
  topic: string,
): Promise<string[]> {
  const { world, brokers } = cluster
  const objects = [...store.objects.keys()].filter(name => name.startsWith(`${topic}-`))
  for (const broker of brokers) {
    const logs = [...broker.broker!.replicas.partitions()].filter(one => one.topic === topic)
    broker.kill()
    for (const { log } of logs) world.machine(broker.host).disk.replace(log.folder)
    world.machine(broker.host).shiftClock(2 * dayMs)
  }
  for (const broker of brokers) broker.boot()
  await world.until('the brokers have recovered without their records', 60_000, () => isWhole(cluster))
  await world.pass(3_000)
  const lost = objects.filter(name => !store.objects.has(name))
  return lost.length === 0
    ? []
    : [`${lost.length} objects were deleted after the loss of all disks, first ${lost[0]}`]
}
