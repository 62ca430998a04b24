import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorCode, findCoordinator, offsetCommit, offsetFetch } from '@vivarium/kafka-protocol'
import { healthyDisk } from '@vivarium/simulator'
import {
  during,
  type SimulatedBroker,
  type SimulatedCluster,
} from '../../../test-support/src/simulation/cluster.ts'
import { ClusterClient } from './client.ts'
import { clusterWithOrders } from './orders.ts'

const groupId = 'readers'
/**
 * The group's position, and a partition whose offset counts how often the group has looked for its
 * coordinator.
 */
const [position, generation] = [0, 1]

/**
 * Commits higher and higher offsets. After each error, it finds the coordinator again, and continues at the
 * offset that it returns, as a group does after its generation has ended.
 */
class Committer extends ClusterClient {
  /** The last offset that was acknowledged, and the last one that was sent. */
  acknowledged = 0
  sent = 0
  generations = 0
  readonly problems: string[] = []

  constructor(made: SimulatedCluster) {
    super('committer', '10.0.4.10', made)
  }

  async run(): Promise<void> {
    while (!this.isStopped) {
      const coordinator = await this.#find()
      if (coordinator !== null) await this.#live(coordinator)
      await this.pause(this.world.chance.between(10, 200))
    }
  }

  async #find(): Promise<number | null> {
    const broker = this.world.chance.pick([1, 2, 3])
    const found = await this.ask(broker, findCoordinator, 1, { key: groupId, keyType: 0 })
    return found?.errorCode === errorCode.NONE ? found.nodeId : null
  }

  async #live(coordinator: number): Promise<void> {
    // A coordinator that has been replaced cannot store this. A real member also joins before it fetches
    // offsets.
    if (!(await this.#commit(coordinator, generation, this.generations + 1))) return
    this.generations++
    const topics = [{ name: 'orders', partitionIndexes: [position] }]
    const answer = await this.ask(coordinator, offsetFetch, 7, { groupId, topics })
    if (answer === null || answer.errorCode !== errorCode.NONE) return
    const offset = Math.max(0, answer.topics[0]!.partitions[0]!.committedOffset)
    if (offset < this.acknowledged || offset > this.sent)
      this.problems.push(`broker ${coordinator} says ${offset}; ${this.acknowledged} was acknowledged`)
    while (!this.isStopped) {
      const next = ++this.sent
      if (!(await this.#commit(coordinator, position, next))) return
      this.acknowledged = next
      await this.pause(this.world.chance.between(1, 50))
    }
  }

  async #commit(coordinator: number, partitionIndex: number, committedOffset: number): Promise<boolean> {
    const topics = [{ name: 'orders', partitions: [{ partitionIndex, committedOffset }] }]
    const answer = await this.ask(coordinator, offsetCommit, 7, { groupId, topics })
    return answer?.topics[0]?.partitions[0]?.errorCode === errorCode.NONE
  }
}

/** Ways in which a group loses its coordinator. */
const ends: readonly ((made: SimulatedCluster, coordinator: SimulatedBroker) => void)[] = [
  (_, coordinator) => coordinator.kill(),
  (_, coordinator) => void coordinator.shutDown(),
  ({ world, brokers, ensemble }, coordinator) => {
    const others = [...brokers.filter(other => other !== coordinator), ...ensemble.members]
    const hosts = others.map(({ host }) => host)
    world.partition([coordinator.host], hosts, false)
  },
]

test('a group finds every offset that it has committed, whatever happens to its coordinator', async () => {
  for (let seed = 1; seed <= 8; seed++) {
    const assignments = [
      [1, 2, 3],
      [2, 3, 1],
    ]
    const settings = { 'offsets.commit.timeout.ms': 1_000 }
    const { world, cluster: made } = await clusterWithOrders(seed, assignments, settings)
    const { brokers } = made
    const committer = new Committer(made)
    const work = committer.run()
    const leads = ({ broker }: SimulatedBroker) =>
      broker?.replicas.partition('__consumer_offsets', 0)?.isLeader === true
    for (let round = 0; round < 6; round++) {
      const before = committer.acknowledged
      await world.until('the group goes on', 30_000, () => {
        // A broker may have taken long to shut down.
        for (const broker of brokers) if (!broker.isUp) broker.boot()
        return committer.acknowledged > before + 10
      })
      // Records reach the disks of followers late, also those of the next coordinator.
      const isSlow = world.chance.happens(0.5)
      for (const { host } of brokers)
        world.machine(host).disk.faults = { ...healthyDisk, ...(isSlow && { latencyMs: [5, 120] }) }
      await world.pass(world.chance.between(1, 300))
      world.chance.pick(ends)(made, brokers.find(leads)!)
      await world.pass(world.chance.between(1, 4_000))
      world.network.heal()
    }
    committer.stop()
    await during(world, 'the group is done', work)
    assert.deepEqual(committer.problems, [], `seed ${seed}`)
    assert.ok(committer.generations > 3, `seed ${seed}: ${committer.generations} generations`)
  }
})
