import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  apiVersions,
  describeCluster,
  errorCode,
  fetch,
  findCoordinator,
  metadata,
  offsetFetch,
  ZERO_UUID,
} from '@vivarium/kafka-protocol'
import {
  brokerPort,
  during,
  type SimulatedBroker,
  type SimulatedCluster,
} from '../../../test-support/src/simulation/cluster.ts'
import { ClusterClient } from './client.ts'
import { clusterWithOrders } from './orders.ts'

// Clients send requests constantly while brokers restart, because some clients never recover from a single
// wrong response.

const topic = 'orders'

const cluster = async (seed: number) =>
  (
    await clusterWithOrders(seed, [
      [1, 2, 3],
      [2, 3, 1],
    ])
  ).cluster

/** Sends one broker all requests that depend on its knowledge of the cluster, and records wrong responses. */
class Asker extends ClusterClient {
  readonly wrong: string[] = []
  /** The smallest number of brokers in a response. */
  fewest = Number.POSITIVE_INFINITY
  answers = 0
  readonly #broker: number
  readonly #topicId: string

  constructor(broker: number, made: SimulatedCluster) {
    super(`asker${broker}`, `10.0.4.${10 + broker}`, made)
    this.#broker = broker
    this.#topicId = made.brokers[0]!.broker!.metadata.topic(topic)!.topicId
    assert.notEqual(this.#topicId, ZERO_UUID)
  }

  async run(): Promise<void> {
    while (!this.isStopped) {
      await Promise.all([this.#askForMetadata(), this.#askForRecords()])
      await this.#askForGroups()
      await this.pause(5)
    }
  }

  #note(what: string, code: number | undefined, isWrong: boolean): void {
    if (code !== undefined) this.answers++
    if (isWrong) this.wrong.push(`${what} ${code}`)
  }

  async #askForMetadata(): Promise<void> {
    const asked = { topics: [{ name: topic }], allowAutoTopicCreation: false }
    const known = await this.ask(this.#broker, metadata, 12, asked)
    this.fewest = Math.min(this.fewest, known?.brokers.length ?? this.fewest)
    const code = known?.topics[0]?.errorCode
    this.#note('Metadata', code, known?.brokers.length === 0 || (code ?? errorCode.NONE) !== errorCode.NONE)
    const described = await this.ask(this.#broker, describeCluster, 0, {})
    this.#note('DescribeCluster', described?.errorCode, described?.brokers.length === 0)
  }

  async #askForRecords(): Promise<void> {
    const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000 }]
    const topics = [{ topicId: this.#topicId, partitions }]
    const answer = await this.ask(this.#broker, fetch, 13, { maxWaitMs: 0, minBytes: 0, topics })
    const code = answer?.responses[0]?.partitions[0]?.errorCode
    this.#note('Fetch', code, code === errorCode.UNKNOWN_TOPIC_ID)
  }

  async #askForGroups(): Promise<void> {
    const found = await this.ask(this.#broker, findCoordinator, 4, {
      keyType: 0,
      coordinatorKeys: ['readers'],
    })
    const message = found?.coordinators[0]?.errorMessage ?? ''
    this.#note('FindCoordinator', found?.coordinators[0]?.errorCode, message.includes('is being created'))
    const topics = [{ name: topic, partitionIndexes: [0] }]
    const fetched = await this.ask(this.#broker, offsetFetch, 7, { groupId: 'readers', topics })
    this.#note('OffsetFetch', fetched?.errorCode, fetched?.errorCode === errorCode.GROUP_ID_NOT_FOUND)
  }
}

/** Runs askers at all brokers while `restart` happens, and until every broker serves again. */
async function askDuring(
  made: SimulatedCluster,
  restart: (one: SimulatedBroker) => Promise<void>,
): Promise<Asker[]> {
  const { world, brokers } = made
  const askers = brokers.map(({ id }) => new Asker(id, made))
  const asking = Promise.all(askers.map(asker => asker.run()))
  await world.until('the group has a coordinator', 20_000, () =>
    brokers.every(({ broker }) => broker!.metadata.topic('__consumer_offsets') !== null),
  )
  await world.pass(500)
  for (const asker of askers) {
    asker.wrong.length = 0
    asker.fewest = Number.POSITIVE_INFINITY
  }
  await restart(brokers[0]!)
  await world.until('all brokers serve', 60_000, () =>
    brokers.every(
      ({ broker, isServing }) =>
        isServing && broker!.metadata.partition(topic, 0)?.isr.length === brokers.length,
    ),
  )
  await world.pass(200)
  for (const asker of askers) asker.stop()
  await during(world, 'every question is answered', asking)
  return askers
}

for (const [way, restart] of Object.entries<(made: SimulatedCluster, one: SimulatedBroker) => Promise<void>>({
  'stops and starts': async ({ world }, one) => {
    await during(world, 'it has stopped', one.shutDown())
    one.boot()
  },
  'is killed': async (_, one) => {
    one.kill()
    one.boot()
  },
  'is killed together with all others': async ({ brokers }) => {
    for (const broker of brokers) broker.kill()
    for (const broker of brokers) broker.boot()
  },
  'comes back with an empty disk': async ({ world }, one) => {
    one.kill()
    world.machine(one.host).disk.replace('/kafka')
    one.boot()
  },
}))
  test(`a broker that ${way} never reports an empty cluster or an unknown topic`, async () => {
    for (let seed = 1; seed <= 5; seed++) {
      const made = await cluster(seed)
      const askers = await askDuring(made, one => restart(made, one))
      for (const { wrong, answers } of askers) {
        assert.deepEqual([...new Set(wrong)], [], `seed ${seed}`)
        assert.ok(answers > 100)
      }
    }
  })

test('a broker that no controller reaches authenticates clients, and disconnects clients after a while', async () => {
  const made = await cluster(1)
  const { world, brokers } = made
  const controller = brokers.find(({ broker }) => broker!.controller.isActive)!
  const [cutOff, other] = brokers.filter(one => one !== controller) as [SimulatedBroker, SimulatedBroker]
  world.partition([controller.host], [cutOff.host], false)
  cutOff.kill()
  cutOff.boot()
  await world.until('it has registered', 10_000, () => cutOff.isServing)
  // The other broker learns of the restart a moment later, and then ends its requests to the earlier run.
  await world.pass(100)
  const { channels } = other.broker!
  const address = { host: cutOff.host, port: brokerPort }
  const options = { timeoutMs: 20_000, purpose: 'test' }
  const askedMs = world.nowMs
  const who = { clientSoftwareName: 'test', clientSoftwareVersion: '1' }
  await during(world, 'versions are told', channels.requestTo(address, apiVersions, 3, who, options))
  assert.ok(world.nowMs - askedMs < 500)
  const question = channels.requestTo(address, metadata, 12, { topics: null }, options)
  await assert.rejects(during(world, 'the client is sent away', question), /closed/)
  assert.ok(world.nowMs - askedMs > 1_000 && world.nowMs - askedMs < 10_000)

  const next = channels.requestTo(address, metadata, 12, { topics: null }, options)
  world.network.heal()
  const known = await during(world, 'the controller has told the broker everything', next)
  assert.deepEqual([known.brokers.length, known.topics.map(({ name }) => name)], [3, [topic]])
})

test('a broker whose ZooKeeper session expires while it starts continues in a new one', async () => {
  const { world, brokers, ensemble } = await cluster(1)
  const broker = brokers[2]!
  await during(world, 'it has stopped', broker.shutDown())
  broker.boot()
  await world.until('it has a session', 5_000, () => broker.broker?.zookeeper.isConnected === true)
  world.partition(
    [broker.host],
    ensemble.members.map(({ host }) => host),
    false,
  )
  await world.pass(5_000)
  world.network.heal()
  await world.until('it has started or exited', 30_000, () => broker.isServing || !broker.isUp)
  assert.equal(broker.failure, null)
  assert.match(broker.log, /has expired; starting a new one/)
})

test('a broker whose first ZooKeeper session expires before it has used it starts in a new one', async () => {
  const { world, brokers, ensemble } = await cluster(1)
  const broker = brokers[2]!
  await during(world, 'it has stopped', broker.shutDown())
  // The slow disk holds up the start until the connection to ZooKeeper is gone again.
  const { disk } = broker.machine
  const { faults } = disk
  disk.faults = { ...faults, latencyMs: [1_500, 1_500] }
  broker.boot()
  await world.until('it has a session', 5_000, () => broker.broker?.zookeeper.isConnected === true)
  const zookeeperHosts = ensemble.members.map(({ host }) => host)
  world.partition([broker.host], zookeeperHosts, false)
  disk.faults = faults
  await world.pass(2_500)
  world.network.heal()
  await world.until('it has started or exited', 30_000, () => broker.isServing || !broker.isUp)
  assert.equal(broker.failure, null)
  assert.match(broker.log, /has expired; starting a new one/)
})
