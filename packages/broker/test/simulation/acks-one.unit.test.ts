// Fast failover replaces a leader that still runs, so `acks=1` waits for the in-sync replicas while it is in force.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch, errorCode, produce } from '@vivarium/kafka-protocol'
import { World } from '@vivarium/simulator'
import { clusterOf, during, start } from '../../../test-support/src/simulation/cluster.ts'
import { Administrator } from './administrator.ts'
import { clusterWithOrders, createTopic } from './orders.ts'

/** Writes to broker 1, and returns the error code. */
async function writeWithAcks1(client: Administrator, name: string): Promise<number> {
  const records = buildBatch({ records: [{ key: null, value: Buffer.from('x'), timestampMs: 1 }] })
  const topicData = [{ name, partitionData: [{ index: 0, records }] }]
  const answer = await client.ask(1, produce, 9, { acks: 1, timeoutMs: 5_000, topicData }, 30_000)
  // An isolated broker closes the connection.
  return answer?.responses[0]?.partitionResponses[0]?.errorCode ?? errorCode.NETWORK_EXCEPTION
}

/** Broker 1 leads a partition with three replicas, and a partition of which it has the only replica. */
async function scene(chosen = {}) {
  const settings = {
    ...chosen,
    'zookeeper.session.timeout.ms': 18_000,
    'replica.lag.time.max.ms': 30_000,
    'auto.leader.rebalance.enable': 'false',
  }
  const running = await clusterWithOrders(1, [[1, 2, 3]], settings, made => {
    const { disk } = made.world.machine(made.ensemble.members[0]!.host)
    disk.install('/zoo.cfg', `${disk.textOf('/zoo.cfg')}\nmaxSessionTimeout=18000`)
  })
  await createTopic(running, 'sole', [[1]])
  const { world, cluster, client } = running
  const send = (name = 'orders') => writeWithAcks1(client, name)
  const assertWritable = async () => {
    const beganMs = world.nowMs
    assert.equal(await during(world, 'it is written', send()), errorCode.NONE)
    assert.ok(world.nowMs - beganMs < 200, `the write took ${world.nowMs - beganMs} ms`)
  }
  await world.pass(2_000)
  await assertWritable()
  const machines = cluster.brokers.map(({ host }) => world.machine(host))
  return { world, cluster, machines, send, assertWritable, zookeeper: cluster.ensemble.members[0]! }
}

for (const hasZooKeeper of [true, false])
  test(`a leader that was replaced during a pause acknowledges no record, ${hasZooKeeper ? 'with' : 'without'} ZooKeeper`, async () => {
    const { world, cluster, machines, send, zookeeper } = await scene()
    machines[0]!.freeze()
    const buffered = send()
    await world.pass(3_000)
    assert.equal(cluster.brokers[1]!.broker!.metadata.partition('orders', 0)!.leader, 2)
    if (!hasZooKeeper) world.partition([cluster.brokers[0]!.host], [zookeeper.host], false)
    machines[0]!.thaw()
    const expected = hasZooKeeper ? errorCode.NOT_LEADER_OR_FOLLOWER : errorCode.REQUEST_TIMED_OUT
    assert.equal(await during(world, 'it answers', buffered), expected)
    // The heartbeats have resumed by now.
    assert.equal(await during(world, 'it answers', send()), expected)
    await world.pass(500)
    assert.equal(await during(world, 'the sole replica answers', send('sole')), errorCode.NONE)
  })

test('writes with acks=1 go on without ZooKeeper, also after all brokers were paused', async () => {
  const { world, machines, assertWritable, zookeeper } = await scene()
  zookeeper.kill()
  await world.pass(3_000)
  await assertWritable()
  for (const machine of machines) machine.freeze()
  await world.pass(3_000)
  for (const machine of machines) machine.thaw()
  await assertWritable()
})

test('a leader that only clients reach acknowledges no record', async () => {
  const { world, cluster, send, zookeeper } = await scene()
  const [leader, ...followers] = cluster.brokers.map(({ host }) => host)
  world.partition([leader!], [...followers, zookeeper.host], false)
  assert.notEqual(await during(world, 'it answers', send()), errorCode.NONE)
})

test('a frozen follower holds up writes with acks=1 only until it is fenced, although the minimum is three', async () => {
  const { world, machines, send, assertWritable } = await scene({ 'min.insync.replicas': 3 })
  machines[2]!.freeze()
  assert.equal(await during(world, 'it answers', send()), errorCode.NONE)
  for (let count = 0; count < 3; count++) await assertWritable()
})

test('without heartbeats, writes with acks=1 go on while both followers are frozen', async () => {
  const { world, machines, assertWritable } = await scene({ 'vivarium.fast.failover.timeout.ms': 0 })
  for (const machine of machines.slice(1)) machine.freeze()
  for (let count = 0; count < 10; count++) {
    await world.pass(500)
    await assertWritable()
  }
})

test('in a cluster of two, writes with acks=1 need neither ZooKeeper nor the follower', async () => {
  const { world, cluster, machines, assertWritable, zookeeper } = await scene()
  await during(world, 'the third broker leaves', cluster.brokers[2]!.shutDown())
  await world.pass(2_000)
  zookeeper.kill()
  machines[1]!.freeze()
  await world.pass(3_000)
  await assertWritable()
})

/** Broker 1 leads a partition, and its ZooKeeper server has just lost the quorum without noticing. */
async function sceneWithOutdatedServer(brokers: number) {
  const world = new World(1)
  const cluster = clusterOf(brokers, world, {
    servers: 3,
    settings: { 'zookeeper.session.timeout.ms': 18_000, 'replica.lag.time.max.ms': 30_000 },
    // A follower that is cut off then serves outdated reads for a long time.
    serverSettings: { tickTime: 2_000, 'fastFailover.enabled': 'false' },
  })
  const [outdated, ...quorum] = cluster.ensemble.members.map(({ host }) => host)
  for (const { id, host } of cluster.brokers)
    for (const server of id === 1 ? quorum : [outdated!]) world.network.reject(host, server)
  await start(cluster)
  const client = new Administrator('10.0.4.1', cluster, new Set())
  await createTopic({ world, cluster, client }, 'orders', [[1, 2, 3]])
  await world.pass(2_000)
  const send = () => writeWithAcks1(client, 'orders')
  assert.equal(await during(world, 'it is written', send()), errorCode.NONE)
  world.partition([outdated!], quorum, false)
  const leader = () => cluster.brokers[1]!.broker!.metadata.partition('orders', 0)!.leader
  const untilReplaced = () => world.until('another broker leads', 5_000, () => leader() !== 1)
  return { world, hosts: cluster.brokers.map(({ host }) => host), send, untilReplaced }
}

for (const brokers of [4, 5, 7])
  test(`among ${brokers} brokers, a leader that two peers have replaced acknowledges no record, although the others answer it`, async () => {
    const { world, hosts, send, untilReplaced } = await sceneWithOutdatedServer(brokers)
    world.partition(hosts.slice(0, 1), hosts.slice(1, 3), false)
    await untilReplaced()
    assert.notEqual(await during(world, 'it answers', send()), errorCode.NONE)
  })

test('a leader that was replaced during a pause acknowledges no record, although its ZooKeeper server is outdated', async () => {
  const { world, hosts, send, untilReplaced } = await sceneWithOutdatedServer(3)
  const machine = world.machine(hosts[0]!)
  machine.freeze()
  const buffered = send()
  await untilReplaced()
  machine.thaw()
  assert.notEqual(await during(world, 'it answers', buffered), errorCode.NONE)
})
