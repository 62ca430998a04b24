import { errorCode, errorName } from '@vivarium/kafka-protocol'
import { rebalance } from '@vivarium/kafka-protocol/internal'
import type { SimulatedBroker } from '../../../../test-support/src/simulation/cluster.ts'
import { type CommandOptions, command } from './commands.ts'
import type { Operation, Scene } from './scene.ts'
import { reserveBytes } from './settings.ts'
import { Writer } from './writer.ts'

export const replicationFactor = 3

const actions = {
  rebalance: 'start',
  drain: 'start',
  undrain: 'undrain',
  cancel: 'cancel',
  status: '',
} as const

/** Sends the request of `vivarium rebalance` or `vivarium drain`, and does not wait for the reassignments. */
export function askRebalancer(
  scene: Scene,
  name: keyof typeof actions,
  brokers: readonly SimulatedBroker[] = [],
  options: CommandOptions = {},
) {
  // The low rate makes reassignments last for seconds, so that other operations overlap them.
  const lowRate = scene.features.hasSmallDisks ? 300_000 : 8_000
  const throttle = !scene.isEnding && scene.chance.happens(0.5) ? lowRate : 10_000_000
  const request = { action: actions[name], brokers: brokers.map(({ id }) => id), throttle }
  return command(scene, name, { subject: request.brokers, ...options }, async ({ cluster }) => {
    const status = await cluster.controller(rebalance, request, response => [response.errorCode])
    if (status.errorCode !== errorCode.NONE) throw new Error(status.problem || errorName(status.errorCode))
    return status
  })
}

export function drainedBrokers({ fleet }: Scene): SimulatedBroker[] {
  const drained = fleet.controller?.broker?.rebalancer.goal.drained ?? []
  return fleet.cluster.brokers.filter(({ id }) => drained.includes(id))
}

/** Picks a broker that the cluster can do without, because every partition has three replicas in sync. */
function pickDispensable(scene: Scene): SimulatedBroker | undefined {
  const { fleet } = scene
  const { brokers } = fleet.inService
  const isServing = (id: number) => brokers.some(broker => broker.id === id && broker.isServing)
  const isRedundant = brokers.every(
    ({ id, broker }) =>
      isServing(id) &&
      broker!.metadata.partitionCount > 0 &&
      broker!.metadata
        .partitions()
        .every(({ isr }) => isr.length >= replicationFactor && isr.every(isServing)),
  )
  return isRedundant && brokers.length > replicationFactor ? scene.pick(brokers) : undefined
}

/** Takes a broker down for longer than tombstones are kept. The operator may drain the broker meanwhile. */
async function repairBroker(scene: Scene): Promise<void> {
  const { fleet, chance } = scene
  const broker = pickDispensable(scene)
  if (broker === undefined) return
  scene.note(`stop broker ${broker.id}`)
  fleet.duties.set(broker, 'stopped')
  if (chance.happens(0.5)) await Promise.race([broker.shutDown(), scene.pause(3_000)])
  broker.kill()
  const drains = chance.happens(0.6)
  await scene.pause(200, 1_500)
  if (drains) await askRebalancer(scene, 'drain', [broker])
  await scene.pause(2_000, 7_000)
  scene.note(`start broker ${broker.id}`)
  fleet.putInService(broker)
  if (!drains) return
  await scene.pause(200, 2_000)
  await askRebalancer(scene, 'undrain', [broker])
  await askRebalancer(scene, chance.pick(['rebalance', 'status']))
}

async function loseBroker(scene: Scene): Promise<void> {
  const { fleet } = scene
  const broker = pickDispensable(scene)
  if (broker === undefined || fleet.withDuty('lost').length > 0) return
  scene.note(`lose broker ${broker.id}`)
  scene.events.add('lose a broker')
  fleet.duties.set(broker, 'lost')
  fleet.mayLackKeptLogs.add(broker.id)
  broker.losePower()
  await scene.pause(500, 5_000)
  if (!scene.features.hasAutoRebalance) await askRebalancer(scene, 'drain', [broker])
}

async function addBroker(scene: Scene): Promise<void> {
  const [broker] = scene.fleet.withDuty('spare')
  if (broker === undefined) return
  scene.note(`add broker ${broker.id}`)
  scene.events.add('add a broker')
  scene.fleet.putInService(broker)
  await scene.pause(100, 2_000)
  await askRebalancer(scene, 'rebalance')
}

/** Leaves so little space on one disk that the producers fill it. The operator then adds a broker. */
async function fillDisk(scene: Scene): Promise<void> {
  const { fleet } = scene
  if (!scene.features.hasSmallDisks || fleet.filled.size > 0) return
  const broker = scene.chance.pick(fleet.inService.brokers)
  const { usedBytes } = fleet.diskOf(broker)
  scene.note(`fill the disk of broker ${broker.id}`)
  scene.events.add('fill a disk')
  fleet.filled.add(broker)
  fleet.mayLackKeptLogs.add(broker.id)
  fleet.resizeDisk(broker, usedBytes + Math.min(reserveBytes, Math.floor(usedBytes / 9)) + 2_000)
  await scene.pause(1_000, 4_000)
  if (scene.features.usesUpReserve) await useUpReserve(scene, broker)
  await addBroker(scene)
}

/** Takes most of a full disk's reserve, and writes to the large topic until that disk's followers stop. */
async function useUpReserve(scene: Scene, broker: SimulatedBroker): Promise<void> {
  const { fleet } = scene
  scene.note(`use up the reserve of broker ${broker.id}`)
  fleet.resizeDisk(broker, fleet.diskOf(broker).usedBytes + 10_000)
  await scene.pause(1_200)
  const bulk = scene.topicNamed('bulk')
  const writer = new Writer('the writer of large records', scene)
  const partitions = fleet.partitions.filter(
    ({ topic, replicas }) => topic === bulk?.name && replicas.includes(broker.id),
  )
  await Promise.all(partitions.map(({ partition }) => writer.send(bulk!, partition, null, 5_000)))
  await scene.pause(3_000)
}

export const brokerOperations: Readonly<Record<string, Operation>> = {
  rebalance: scene => askRebalancer(scene, 'rebalance'),
  cancel: scene => askRebalancer(scene, 'cancel'),
  drain: scene => askRebalancer(scene, 'drain', [scene.chance.pick(scene.fleet.inService.brokers)]),
  undrain: async scene => {
    const broker = scene.pick(drainedBrokers(scene))
    if (broker !== undefined) await askRebalancer(scene, 'undrain', [broker])
  },
  'add a broker': addBroker,
  'repair a broker': repairBroker,
  'lose a broker': loseBroker,
  'fill a disk': fillDisk,
}
