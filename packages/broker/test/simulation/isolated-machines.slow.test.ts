// A network partition separates some machines from the rest of the cluster, while clients can still reach
// every broker. Each machine has a ZooKeeper server and a broker, with the shipped timeouts.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch, errorCode, initProducerId, metadata, produce } from '@vivarium/kafka-protocol'
import { World } from '@vivarium/simulator'
import {
  Admin,
  Cluster,
  type ClusterOptions,
  GroupConsumer,
  JobQueue,
  Producer,
  TransactionalProducer,
} from '../../../kafka-client/src/index.ts'
import { brokerPort, during, SimulatedBroker, start } from '../../../test-support/src/simulation/cluster.ts'
import { Administrator } from './administrator.ts'
import { shippedCluster } from './machines.ts'
import { createTopic } from './orders.ts'

/** Clients must have left an isolated broker this long after the network partition began. */
const promisedMs = 4_000
const requestTimeoutMs = 5_000

/** Starts a cluster with one rack per broker. The topic `orders` has one partition, on the given brokers. */
async function clusterWith(replicas: readonly number[], brokerIds = [1, 2, 3]) {
  const world = new World(1)
  const shipped = shippedCluster(world, {
    'replica.selector.class': 'org.apache.kafka.common.replica.RackAwareReplicaSelector',
    'share.coordinator.state.topic.num.partitions': 3,
    'min.insync.replicas': 1,
    'request.timeout.ms': requestTimeoutMs,
  })
  const { settings } = shipped.brokers[0]!
  const brokers = brokerIds.map(
    id => new SimulatedBroker(id, world, { ...settings, 'broker.rack': `rack-${id}` }),
  )
  const cluster = { ...shipped, brokers }
  await start(cluster)
  const client = new Administrator('10.0.4.1', cluster, new Set())
  await createTopic({ world, cluster, client }, 'orders', [replicas])
  const { members } = cluster.ensemble
  const hostsOf = (id: number) => [brokers[id - 1]!, ...members.slice(id - 1, id)].map(({ host }) => host)
  let clientCount = 0
  return {
    world,
    cluster,
    client,
    isolate(...ids: number[]) {
      const others = brokerIds.filter(id => !ids.includes(id))
      world.partition(ids.flatMap(hostsOf), others.flatMap(hostsOf), false)
    },
    /** Creates a client that gets its metadata from the given broker. */
    connectTo(id: number, options: Partial<ClusterOptions> = {}) {
      const { network, clock, random } = world.machine(`10.0.5.${++clientCount}`).start()
      const bootstrapServers = `${brokers[id - 1]!.host}:${brokerPort}`
      return new Cluster({ bootstrapServers, network, clock, random, logger: false, ...options })
    },
  }
}

type Setup = Awaited<ReturnType<typeof clusterWith>>
type Reader = (cluster: Cluster, onRecord: (record: { value: unknown }) => void) => Promise<unknown>

const subscription = { groupId: 'billing', topics: ['orders'], startAt: 'earliest' } as const
const consumer: Reader = (cluster, onRecord) => new GroupConsumer(cluster, subscription).eachRecord(onRecord)
const queue: Reader = (cluster, onRecord) => new JobQueue(cluster, subscription).eachJob(onRecord)

/** Isolates machines while a reader is idle, and requires that the next record reaches the reader in time. */
async function assertReaderMovesOn({ world, isolate, connectTo }: Setup, read: Reader, victims: number[]) {
  const received = new Set<string>()
  void read(connectTo(victims[0]!), ({ value }) => void received.add(String(value)))
  const producer = new Producer(connectTo(victims[0]!))
  void producer.send([{ topic: 'orders', value: 'before' }])
  await world.until('the first record arrives', 60_000, () => received.has('before'))
  await world.pass(10_000)
  isolate(...victims)
  void producer.send([{ topic: 'orders', value: 'after' }])
  await world.until('the second record arrives', promisedMs, () => received.has('after'))
}

// Isolating each machine in turn covers the ZooKeeper leader, its followers, and the group coordinator.
for (const victim of [1, 2, 3]) {
  const others = [1, 2, 3].filter(id => id !== victim)
  for (const [name, read] of Object.entries({ consumer, queue }))
    test(`a ${name} finds the new leader after the old leader, broker ${victim}, is isolated`, async () => {
      await assertReaderMovesOn(await clusterWith([victim, ...others]), read, [victim])
    })
}

test('a consumer stops asking an isolated follower for metadata', async () => {
  await assertReaderMovesOn(await clusterWith([2, 3, 1]), consumer, [1])
})

test('a consumer stops fetching from an isolated follower in its own rack', async () => {
  const inRack: Reader = (cluster, onRecord) =>
    new GroupConsumer(cluster, { ...subscription, rackId: 'rack-1' }).eachRecord(onRecord)
  await assertReaderMovesOn(await clusterWith([2, 3, 1]), inRack, [1])
})

test('a consumer finds the new leader after the old leader is isolated together with a follower', async () => {
  await assertReaderMovesOn(await clusterWith([1, 4, 2], [1, 2, 3, 4, 5]), consumer, [1, 4])
})

test('a new client can still write and read a partition whose only replica is on an isolated broker', async () => {
  const { world, client, isolate, connectTo } = await clusterWith([1])
  isolate(1)
  await world.pass(promisedMs)
  // An idempotent producer would first need a producer id, which the broker gets from ZooKeeper.
  const producer = new Producer(connectTo(1), { isIdempotent: false })
  await during(world, 'it is written', producer.send([{ topic: 'orders', value: 'a' }]))
  const fetched = await during(world, 'it is read', client.fetch({ id: 1, epoch: -1 }, 'orders', 0, 0))
  assert.equal(fetched!.highWatermark, 1)
})

test('a leader that loses its peers, but not ZooKeeper, keeps serving', async () => {
  const { world, cluster, client } = await clusterWith([1, 2, 3])
  const [leader, ...followers] = cluster.brokers.map(({ host }) => host)
  world.partition([leader!], followers, false)
  for (const endMs = world.nowMs + 10_000; world.nowMs < endMs; ) {
    const fetched = await during(world, 'it answers', client.fetch({ id: 1, epoch: -1 }, 'orders', 0, 0))
    assert.equal(fetched?.errorCode, errorCode.NONE)
  }
})

test('an isolated leader that was not replaced serves again when the network recovers', async () => {
  const { world, client, isolate } = await clusterWith([1, 2, 3])
  const write = () => during(world, 'it answers', client.write(1, 'orders', 0, 'a'))
  for (const id of [1, 2]) isolate(id)
  await world.pass(promisedMs)
  assert.equal(await write(), errorCode.NOT_LEADER_OR_FOLLOWER)
  world.network.heal()
  await world.pass(10_000)
  assert.equal(await write(), errorCode.NONE)
})

test('a coordinator that was isolated but not replaced completes its prepared transaction', async () => {
  const { world, cluster, isolate, connectTo } = await clusterWith([1, 2, 3])
  const producer = new TransactionalProducer(connectTo(1), { transactionalId: 'payments' })
  const transact = () => producer.transaction(() => producer.send([{ topic: 'orders', value: 'a' }]))
  await during(world, 'the producer has started', producer.start())
  const committing = transact()
  await world.until('the commit is prepared', 10_000, () =>
    cluster.brokers.some(({ broker }) => {
      const found = broker!.transactions.find('payments')
      return typeof found !== 'number' && found?.status === 'PrepareCommit'
    }),
  )
  // No machine can reach any other machine, so no broker is fenced. The transaction marker times out.
  for (const id of [1, 2]) isolate(id)
  await world.pass(2 * requestTimeoutMs)
  world.network.heal()
  await during(world, 'the next transaction is committed', committing.then(transact))
})

test('a producer pauses between Metadata requests while its partition has no leader', async () => {
  const { world, isolate, connectTo } = await clusterWith([1])
  isolate(1)
  await world.pass(promisedMs)
  let requests = 0
  const producer = new Producer(connectTo(2, { onRequest: () => void requests++ }))
  const sending = producer.send([{ topic: 'orders', value: 'a' }])
  await world.pass(2_000)
  assert.ok(requests > 0 && requests < 50, `${requests} requests in 2 s`)
  world.network.heal()
  await during(world, 'it is written', sending)
})

test('a producer pauses between Metadata requests while every broker is isolated from all others', async () => {
  const setup = await clusterWith([1, 2, 3])
  const { world, isolate, connectTo } = setup
  await createTopic(setup, 'spread', [
    [1, 2],
    [2, 3],
    [3, 1],
  ])
  let requests = 0
  const producer = new Producer(connectTo(1, { onRequest: () => void requests++ }))
  const send = () => producer.send([0, 1, 2].map(partition => ({ topic: 'spread', partition, value: 'a' })))
  await during(world, 'it is written', send())
  for (const id of [1, 2]) isolate(id)
  const sending = send()
  await world.pass(promisedMs)
  requests = 0
  await world.pass(2_000)
  assert.ok(requests > 0 && requests < 300, `${requests} requests in 2 s`)
  world.network.heal()
  await during(world, 'it is written', sending)
})

test('an isolated leader rejects a transactional batch without waiting for the transaction coordinator', async () => {
  const { world, client, isolate } = await clusterWith([1, 2, 3])
  isolate(1)
  await world.pass(promisedMs)
  const sender = { producerId: 7, producerEpoch: 0, baseSequence: 0, isTransactional: true }
  const records = buildBatch({ records: [{ key: null, value: null, timestampMs: 1 }], ...sender })
  const topicData = [{ name: 'orders', partitionData: [{ index: 0, records }] }]
  const request = { transactionalId: 'payments', acks: -1, timeoutMs: 1_000, topicData }
  const answer = await during(world, 'it answers', client.ask(1, produce, 9, request))
  assert.equal(answer!.responses[0]!.partitionResponses[0]!.errorCode, errorCode.NOT_LEADER_OR_FOLLOWER)
})

test('requests that need ZooKeeper move from an isolated controller to another broker without delay', async () => {
  const { world, cluster, isolate, connectTo } = await clusterWith([1, 2, 3])
  const { id } = cluster.brokers.find(({ broker }) => broker!.controller.isActive)!
  const client = connectTo(id)
  await during(world, 'it knows the controller', client.refresh([]))
  isolate(id)
  await world.pass(promisedMs)
  const beganMs = world.nowMs
  await during(
    world,
    'it is created',
    new Admin(client).createTopics([{ name: 'new', replicationFactor: 2 }]),
  )
  const identifying = connectTo(id).broker(id, initProducerId, {
    transactionalId: null,
    transactionTimeoutMs: 0,
  })
  await during(world, 'it is sent away', assert.rejects(identifying, /closed the connection/))
  assert.ok(world.nowMs - beganMs < 500, `${world.nowMs - beganMs} ms`)
})

for (const [name, isolated, expected] of [
  ['a replaced leader keeps rejecting clients', [1], errorCode.NOT_LEADER_OR_FOLLOWER],
  ['a leader that was not replaced serves clients', [1, 2], errorCode.NONE],
] as const)
  test(`${name} when it reaches its peers again, but not ZooKeeper`, async () => {
    const { world, cluster, client, isolate } = await clusterWith([1, 2, 3])
    for (const id of isolated) isolate(id)
    await world.pass(promisedMs)
    world.network.heal()
    const servers = cluster.ensemble.members.map(({ host }) => host)
    world.partition(
      cluster.brokers.map(({ host }) => host),
      servers,
      false,
    )
    await world.pass(promisedMs)
    assert.equal(await during(world, 'it answers', client.write(1, 'orders', 0, 'a')), expected)
  })

/** Writes a record to broker 1 with `acks=1`, and resolves to the error code. */
async function writeWithoutReplication({ world, client }: Setup) {
  const records = buildBatch({ records: [{ key: null, value: null, timestampMs: 1 }] })
  const topicData = [{ name: 'orders', partitionData: [{ index: 0, records }] }]
  const answer = await during(
    world,
    'it answers',
    client.ask(1, produce, 9, { acks: 1, timeoutMs: 1_000, topicData }),
  )
  return answer?.responses[0]?.partitionResponses[0]?.errorCode
}

test('a replaced leader keeps rejecting writes when only its link to the new leader recovers', async () => {
  const setup = await clusterWith([1, 2], [1, 2, 3, 4, 5])
  const { world, cluster, isolate } = setup
  world.network.retransmitsSyn = true
  await world.pass(2_000)
  isolate(1)
  await world.pass(promisedMs)
  world.network.heal()
  const unreachable = [...cluster.brokers.slice(2), ...cluster.ensemble.members].map(({ host }) => host)
  world.partition([cluster.brokers[0]!.host], unreachable, false)
  await world.pass(promisedMs)
  assert.equal(await writeWithoutReplication(setup), errorCode.NOT_LEADER_OR_FOLLOWER)
})

test('a replaced leader acknowledges no write while it reconnects to ZooKeeper', async () => {
  const setup = await clusterWith([1, 2, 3])
  const { world, cluster, isolate } = setup
  world.network.retransmitsSyn = true
  await world.pass(2_000)
  isolate(1)
  await world.pass(promisedMs + 1_000)
  world.network.heal()
  const partition = cluster.brokers[0]!.broker!.replicas.partition('orders', 0)!
  for (const endMs = world.nowMs + 20_000; partition.isLeader && world.nowMs < endMs; )
    assert.notEqual(await writeWithoutReplication(setup), errorCode.NONE)
  assert.ok(!partition.isLeader, 'the broker has become a follower')
})

test('a client that cannot reach two brokers stops polling for metadata once it is idle', async () => {
  const { world, cluster, connectTo } = await clusterWith([1, 2, 3], [1, 2, 3, 4, 5])
  let requests = 0
  const client = connectTo(1, { onRequest: () => void requests++ })
  await during(world, 'it knows the brokers', client.refresh([]))
  world.partition(
    ['10.0.5.1'],
    cluster.brokers.slice(3).map(({ host }) => host),
    false,
  )
  await during(world, 'the request fails', assert.rejects(client.broker(5, metadata, { topics: [] })))
  await world.pass(30_000)
  requests = 0
  await world.pass(10_000)
  assert.equal(requests, 0)
})

test('a queue resumes after its leader was isolated but not replaced', async () => {
  const { world, isolate, connectTo } = await clusterWith([1, 2, 3])
  const received: string[] = []
  void queue(connectTo(1), ({ value }) => void received.push(String(value)))
  const producer = new Producer(connectTo(1))
  void producer.send([{ topic: 'orders', value: 'before' }])
  await world.until('the first record arrives', 60_000, () => received.length > 0)
  await world.pass(2_000)
  for (const id of [1, 2]) isolate(id)
  await world.pass(promisedMs)
  world.network.heal()
  void producer.send([{ topic: 'orders', value: 'after' }])
  await world.until('the second record arrives', 20_000, () => received.length > 1)
  assert.deepEqual(received, ['before', 'after'])
})
