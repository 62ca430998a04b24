/**
 * Measures the controller of a large simulated cluster that loses a rack, gets it back, and is rebalanced.
 * The argument is the number of brokers.
 *
 *     node --expose-gc --max-old-space-size=8000 packages/broker/test/simulation/large-cluster.ts 60
 *
 * All servers share one thread, but each event of the simulator belongs to one machine. The CPU time of a
 * broker is the sum over its events. The controller is also a broker with replicas, so a second broker of the
 * same rack is measured for comparison.
 */
import assert from 'node:assert/strict'
import { createTopics } from '@vivarium/kafka-protocol'
import { World } from '@vivarium/simulator'
import { during, SimulatedBroker } from '../../../test-support/src/simulation/cluster.ts'
import { ensembleOf } from '../../../test-support/src/simulation/ensemble.ts'
import { Administrator } from './administrator.ts'

const racks = [0, 1, 2]
const partitionsPerBroker = 200
const partitionsPerTopic = 100
const topicsPerRequest = 40
const checkIntervalMs = 500

const brokerCount = Number(process.argv[2] ?? 6)
assert.ok(
  brokerCount > 0 && brokerCount <= 252 && brokerCount % 6 === 0,
  'The number of brokers must be a multiple of 6, up to 252',
)
assert.ok(globalThis.gc !== undefined, 'Run Node with --expose-gc')

const world = new World(1)
const ensemble = ensembleOf(1, world)
const rackOf = (id: number) => (id - 1) % racks.length
const brokers = Array.from({ length: brokerCount }, (_, index) => {
  const settings = {
    'zookeeper.connect': ensemble.connect,
    'broker.rack': `rack-${rackOf(index + 1)}`,
    // The rebalance moves the leaders back, so that this work is counted in one phase.
    'auto.leader.rebalance.enable': 'false',
  }
  return new SimulatedBroker(index + 1, world, settings)
})
const [controller, otherBroker] = [brokers[0]!, brokers[racks.length]!]
const lostRack = brokers.filter(({ id }) => rackOf(id) === 2)

/**
 * Picks a broker in each rack. Half of the brokers get 60 % of the replicas, so a rebalance must move a
 * tenth.
 */
function unevenReplicas(partition: number): number[] {
  const half = brokerCount / racks.length / 2
  return racks.map(position => {
    const indexInRack = world.chance.below(half) + (world.chance.happens(0.6) ? 0 : half)
    return 1 + indexInRack * racks.length + ((partition + position) % racks.length)
  })
}

function cpuMs(): number {
  const { user, system } = process.threadCpuUsage()
  return (user + system) / 1_000
}

function heapMegabytes(): number {
  globalThis.gc!()
  return process.memoryUsage().heapUsed / 1e6
}

/** Runs the simulation until the phase is over, and prints the CPU time of the two measured brokers. */
async function measure(phase: string, isOver: () => boolean): Promise<void> {
  // All brokers share one heap. Otherwise the measured brokers could pay for the garbage of earlier phases.
  globalThis.gc!()
  const usedMs = [0, 0]
  let event: { index: number; startMs: number } | null = null
  for (const [index, { host }] of [controller, otherBroker].entries())
    world.machine(host).onWake(() => {
      event ??= { index, startMs: cpuMs() }
    })
  const start = { virtualMs: world.nowMs, cpuMs: cpuMs() }
  let nextCheckMs = world.nowMs + checkIntervalMs
  // The simulator evaluates this condition after each event, once the promises of the event have settled.
  await world.until(phase, 3_600_000, () => {
    if (event !== null) usedMs[event.index]! += cpuMs() - event.startMs
    event = null
    if (world.nowMs < nextCheckMs) return false
    if (isOver()) return true
    nextCheckMs = world.nowMs + checkIntervalMs
    return false
  })
  assert.ok(controller.broker!.controller.isActive, 'the measured broker is still the controller')
  const seconds = (ms: number) => `${(ms / 1_000).toFixed(2)} s`
  console.log(
    `${phase}: ${seconds(world.nowMs - start.virtualMs)} of virtual time; CPU of the controller ${seconds(usedMs[0]!)}, of another broker ${seconds(usedMs[1]!)}, of the simulation ${seconds(cpuMs() - start.cpuMs)}`,
  )
}

const partitions = () => controller.broker!.metadata.partitions()
const allHaveIsrOf = (size: number) =>
  partitions().every(({ leader, isr }) => leader >= 0 && isr.length === size)

for (const member of ensemble.members) member.boot()
controller.boot()
await world.until('the controller is elected', 60_000, () => controller.isServing)
for (const broker of brokers.slice(1)) broker.boot()
await world.until('all brokers have started', 60_000, () => brokers.every(({ isServing }) => isServing))
await world.pass(1_000)
const client = new Administrator('10.0.4.1', { world, ensemble, brokers }, new Set())
const topics = Array.from(
  { length: (brokerCount * partitionsPerBroker) / partitionsPerTopic },
  (_, index) => ({
    name: `topic-${index}`,
    numPartitions: -1,
    replicationFactor: -1,
    assignments: Array.from({ length: partitionsPerTopic }, (_, partitionIndex) => ({
      partitionIndex,
      brokerIds: unevenReplicas(partitionIndex),
    })),
    configs: [],
  }),
)
while (topics.length > 0) {
  const request = { topics: topics.splice(0, topicsPerRequest), timeoutMs: 0 }
  await during(world, 'topics are requested', client.ask(controller.id, createTopics, 5, request))
}
await measure('the topics are created', () =>
  brokers.every(({ broker }) => broker!.metadata.partitionCount === brokerCount * partitionsPerBroker),
)
console.log(`${brokerCount} brokers, ${controller.broker!.metadata.partitionCount} partitions`)
const idleUntilMs = world.nowMs + 2_000
await measure('the cluster is idle', () => world.nowMs >= idleUntilMs)

for (const { host } of lostRack) world.machine(host).losePower()
for (const broker of lostRack) broker.kill()
await measure('a rack is lost', () => allHaveIsrOf(2))

for (const broker of lostRack) broker.boot()
await measure('the rack returns', () => allHaveIsrOf(3))

const { rebalancer } = controller.broker!
const planning = rebalancer.begin({ drained: [], throttle: 0 }, false)
await measure('the rebalance is planned', () => rebalancer.goal.state === 'running')
console.log(`${(await during(world, 'it is planned', planning)).moves.length} partitions are reassigned`)
await measure('the rebalance runs', () => rebalancer.goal.state === 'done')
await world.pass(1_000)
assert.ok(allHaveIsrOf(3))
for (const { replicas, leader } of partitions()) {
  assert.equal(new Set(replicas.map(rackOf)).size, racks.length)
  assert.equal(leader, replicas[0])
}

const withController = heapMegabytes()
controller.broker!.controller.stop()
await world.pass(0)
console.log(
  `heap: ${(withController - heapMegabytes()).toFixed(1)} MB for the controller's state, ${(withController / brokerCount).toFixed(1)} MB of the whole simulation per broker`,
)
