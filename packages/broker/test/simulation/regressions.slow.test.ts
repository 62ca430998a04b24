import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  apiVersions,
  createTopics,
  decodeRecords,
  errorCode,
  findCoordinator,
  offsetCommit,
  offsetFetch,
  stopReplica,
} from '@vivarium/kafka-protocol'
import { during, type SimulatedCluster, withoutSyncs } from '../../../test-support/src/simulation/cluster.ts'
import { Administrator } from './administrator.ts'
import { clusterWithOrders as cluster, createTopic } from './orders.ts'

/** As the third broker knows it. */
const isrOf = ({ brokers }: SimulatedCluster, index: number) =>
  brokers[2]!.broker!.metadata.partition('orders', index)!.isr

test('a broker reports lost records until a controller knows of them, even if it is killed first', async () => {
  for (let seed = 1; seed <= 10; seed++) {
    const { world, cluster: made, client } = await cluster(seed, [[1, 2]], { 'min.insync.replicas': 2 })
    assert.equal(await during(world, 'it is written', client.write(1, 'orders', 0, 'x')), errorCode.NONE)
    const [whole, torn, other] = made.brokers
    whole!.kill()
    other!.kill()
    torn!.losePower()
    const { disk } = world.machine(torn!.host)
    const before = disk.textOf('/kafka/.boot-id')
    torn!.boot()
    await world.until('it has looked at its disk', 5_000, () => disk.textOf('/kafka/.boot-id') !== before)
    torn!.kill()
    torn!.boot()
    await world.until('it is back', 20_000, () => torn!.isServing && torn!.broker!.controller.isActive)
    await world.pass(1_000)
    whole!.boot()
    await world.until('both are in sync', 20_000, () => {
      const known = torn!.broker!.metadata.partition('orders', 0)
      return whole!.isServing && known?.isr.length === 2
    })
    for (const { broker } of [whole!, torn!])
      assert.equal(broker!.replicas.partition('orders', 0)!.log.logEndOffset, 1, `seed ${seed}`)
  }
})

test('a damaged batch delays only the replication of its own partition', async () => {
  const {
    world,
    cluster: made,
    client,
  } = await cluster(1, [
    [1, 2],
    [1, 2],
  ])
  const [leader, follower] = made.brokers as [SimulatedCluster['brokers'][0], SimulatedCluster['brokers'][0]]
  await during(world, 'the follower has stopped', follower.shutDown())
  for (const index of [0, 1])
    assert.equal(
      await during(world, 'it is written', client.write(1, 'orders', index, 'lost on the way')),
      errorCode.NONE,
    )
  await during(world, 'the leader has stopped', leader.shutDown())
  const { disk } = world.machine(leader.host)
  assert.notEqual(
    disk.corrupt(
      path => path.endsWith('/orders-0/00000000000000000000.log'),
      () => false,
    ),
    null,
  )
  leader.boot()
  await world.until('the leader is back', 10_000, () => leader.isServing)
  follower.boot()
  await world.until('the other partition is in sync', 10_000, () => isrOf(made, 1).length === 2)
  assert.deepEqual(isrOf(made, 0), [1])
})

test('a write that waits for a dying follower is acknowledged once, and stored once', async () => {
  const { world, cluster: made, client } = await cluster(2, [[1, 2, 3]])
  world.partition(['10.0.3.1'], ['10.0.3.3'], false)
  const written = client.write(1, 'orders', 0, 'once')
  await world.pass(50)
  made.brokers[2]!.losePower()
  world.network.heal()
  assert.equal(await during(world, 'it is written', written), errorCode.NONE)
  const { log } = made.brokers[0]!.broker!.replicas.partition('orders', 0)!
  const stored = await during(world, 'it is read', log.read(0, 10_000, log.logEndOffset))
  assert.deepEqual(
    [...decodeRecords(Buffer.concat(stored))].map(({ value }) => value!.toString()),
    ['once'],
  )
})

test('a follower reports only records that it has written, even if its leader begins a new epoch in the meantime', async () => {
  // With heartbeats, a disk as slow as this one would count as hung. With syncs, its broker would leave the ISR.
  const settings = { 'vivarium.fast.failover.timeout.ms': 0, ...withoutSyncs }
  const { world, cluster: made, client } = await cluster(6, [[1, 2, 3]], settings)
  const [leader, follower, other] = made.brokers.map(({ broker }) => broker!.replicas.partition('orders', 0)!)
  world.machine(made.brokers[1]!.host).disk.faults.latencyMs = [1_000, 1_000]
  const written = client.write(1, 'orders', 0, 'slowly')
  await world.until('the follower has it in memory', 5_000, () => follower!.log.logEndOffset === 1)
  assert.equal(follower!.log.safeOffset, 0)
  const { leaderEpoch } = other!
  void made.brokers[2]!.shutDown()
  await world.until('a new epoch has begun', 5_000, () => follower!.leaderEpoch > leaderEpoch)
  await world.until('the leader counts on it', 20_000, () => leader!.highWatermark === 1)
  assert.deepEqual([follower!.log.safeOffset, leader!.isr], [1, [1, 2]])
  assert.equal(await during(world, 'it is written', written), errorCode.NONE)
})

test('a broker that returns on another machine under its old name gets its partitions immediately', async () => {
  const { world, cluster: made } = await cluster(7, [[1, 2, 3]], { 'controller.socket.timeout.ms': 30_000 })
  const moved = made.brokers.find(({ broker }) => !broker!.controller.isActive)!
  moved.losePower()
  world.network.moveAway(moved.host)
  moved.boot()
  await world.until('it is back in sync', 5_000, () => {
    const known = moved.broker?.metadata.partition('orders', 0)
    return moved.isServing && known?.isr.length === 3
  })
})

test('followers replicate immediately from a controller that came back on another machine', async () => {
  const settings = { 'min.insync.replicas': 3, 'replica.lag.time.max.ms': 30_000 }
  const everyLeader = [
    [1, 2, 3],
    [2, 3, 1],
    [3, 1, 2],
  ]
  const { world, cluster: made } = await cluster(8, everyLeader, settings)
  const moved = made.brokers.find(({ broker }) => broker!.controller.isActive)!
  const partition = moved.id - 1
  moved.losePower()
  world.network.moveAway(moved.host)
  moved.boot()
  await world.until('it leads again', 10_000, () => {
    const leader = (broker: SimulatedCluster['brokers'][0]) =>
      broker.broker?.metadata.partition('orders', partition)?.leader
    return moved.isServing && made.brokers.every(broker => leader(broker) === moved.id)
  })
  const client = new Administrator('10.0.4.2', made, new Set())
  const sentMs = world.nowMs
  const written = client.write(moved.id, 'orders', partition, 'soon')
  assert.equal(await during(world, 'it is written', written), errorCode.NONE)
  assert.ok(world.nowMs - sentMs < 1_000, `after ${world.nowMs - sentMs} ms`)
})

test('a producer is redirected immediately when its broker loses its replica', async () => {
  const { world, client } = await cluster(3, [[1, 2]])
  const controller = (await during(world, 'a controller is known', client.controller()))!
  assert.equal(await during(world, 'it moves', client.move(controller, 'orders', 0, [2, 3])), errorCode.NONE)
  const calledMs = world.nowMs
  let slowestMs = 0
  while (world.nowMs < calledMs + 3_000) {
    const sentMs = world.nowMs
    const leader = await during(world, 'a leader is known', client.leader('orders', 0))
    if (leader === null) await during(world, 'a while passes', client.pause(10))
    else await during(world, 'it is answered', client.write(leader.id, 'orders', 0, 'x', 30_000))
    slowestMs = Math.max(slowestMs, world.nowMs - sentMs)
  }
  assert.ok(slowestMs < 1_000, `${slowestMs} ms`)
  assert.notEqual((await during(world, 'a leader is known', client.leader('orders', 0)))!.id, 1)
})

test('a topic that is being reassigned to an unreachable broker can be deleted when that returns', async () => {
  const { world, cluster: made, client } = await cluster(4, [[1, 2]])
  const controller = (await during(world, 'a controller is known', client.controller()))!
  const target = [1, 2, 3].find(id => id !== controller)!
  const [stays] = [1, 2, 3].filter(id => id !== target)
  // The new replica cannot copy anything.
  world.partition([`10.0.3.${target}`], [`10.0.3.${stays}`], false)
  await during(world, 'it moves', client.move(controller, 'orders', 0, [stays!, target]))
  await during(world, 'it is deleted', client.remove(controller, 'orders'))
  world.network.heal()
  await world.until('nobody knows it', 20_000, () =>
    made.brokers.every(({ broker }) => broker!.metadata.topic('orders') === null),
  )
})

test('a reassignment can get another target while its new replica is still unreachable', async () => {
  const { world, cluster: made, client } = await cluster(11, [[1, 2]])
  const controller = (await during(world, 'a controller is known', client.controller()))!
  world.partition(['10.0.3.1'], ['10.0.3.3'], false)
  for (const target of [
    [1, 3],
    [2, 3],
  ])
    assert.equal(
      await during(world, 'it moves', client.move(controller, 'orders', 0, target)),
      errorCode.NONE,
    )
  world.network.heal()
  await world.until('it has moved', 10_000, () => isrOf(made, 0).toSorted().join() === '2,3')
})

test('a dead replica can be removed even while the only complete one is down', async () => {
  const { world, cluster: made, client } = await cluster(13, [[1, 2]])
  const [complete, dead, controller] = made.brokers
  dead!.kill()
  await world.until('one replica is left', 10_000, () => isrOf(made, 0).join() === '1')
  complete!.kill()
  await world.until(
    'nobody leads',
    10_000,
    () =>
      controller!.broker!.controller.isActive &&
      controller!.broker!.metadata.partition('orders', 0)!.leader === -1,
  )
  assert.equal(await during(world, 'it is given up', client.move(3, 'orders', 0, [1])), errorCode.NONE)
  complete!.boot()
  await world.until(
    'the move is complete',
    10_000,
    () => controller!.broker!.metadata.partition('orders', 0)!.replicas.join() === '1',
  )
})

test('when a log directory fails, other brokers lead its partitions, and the other directories stay in use', async () => {
  const assignments = Array.from({ length: 4 }, () => [1, 2, 3])
  const { world, cluster: made, client } = await cluster(5, assignments, { 'log.dirs': '/kafka/a,/kafka/b' })
  const { host, broker, failure } = made.brokers[0]!
  const { disk } = world.machine(host)
  disk.faults = { ...disk.faults, brokenFolder: '/kafka/a' }
  const leaders = new Set<number>()
  for (const index of assignments.keys()) {
    let code: number | null = null
    while (code !== errorCode.NONE) {
      const leader = await during(world, 'a leader is known', client.leader('orders', index))
      if (leader !== null)
        code = await during(world, 'it is answered', client.write(leader.id, 'orders', index, 'x'))
      if (code === errorCode.NONE) leaders.add(leader!.id)
      else await world.pass(100)
    }
  }
  assert.deepEqual([...leaders].sort(), [1, 2])
  assert.equal(failure, null)
  assert.deepEqual(
    broker!.replicas.directories().map(directory => directory.failure === null),
    [false, true],
  )
})

test('a broker starts with the log directories that work, and serves their partitions', async () => {
  const breakOne = ({ world, brokers }: SimulatedCluster) => {
    const { disk } = world.machine(brokers[0]!.host)
    disk.faults = { ...disk.faults, brokenFolder: '/kafka/a' }
  }
  const settings = { 'log.dirs': '/kafka/a,/kafka/b' }
  const { world, cluster: made, client } = await cluster(9, [[1]], settings, breakOne)
  assert.equal(await during(world, 'it is written', client.write(1, 'orders', 0, 'x')), errorCode.NONE)
  assert.match(made.brokers[0]!.log, /Stopping serving logs in dir \/kafka\/a/)
})

test('num.replica.fetchers sets the number of connections over which a broker replicates from a leader', async () => {
  const assignments = Array.from({ length: 6 }, () => [1, 2])
  const { world, cluster: made } = await cluster(10, assignments, { 'num.replica.fetchers': 3 })
  await world.until('all are in sync', 5_000, () =>
    assignments.every((_, index) => isrOf(made, index).length === 2),
  )
  assert.equal(made.brokers[0]!.broker!.fetchSessions.count, 3)
})

test('a deletion that arrives late, over a connection that the controller has abandoned, deletes nothing', async () => {
  const { world, cluster: made, client: earlier } = await cluster(12, [[1]])
  await during(world, 'a connection is open', earlier.ask(1, apiVersions, 0, {}))
  const later = new Administrator('10.0.4.1', made, new Set())
  const request = { controllerId: 1, controllerEpoch: 1, brokerEpoch: -1 }
  const empty = { ...request, topicStates: [] }
  assert.notEqual(await during(world, 'it is answered', later.ask(1, stopReplica, 4, empty)), null)
  const partitionStates = [{ partitionIndex: 0, leaderEpoch: -2, deletePartition: true }]
  const deletion = { ...request, topicStates: [{ topicName: 'orders', partitionStates }] }
  assert.equal(await during(world, 'it is refused', earlier.ask(1, stopReplica, 4, deletion)), null)
  assert.notEqual(made.brokers[0]!.broker!.replicas.partition('orders', 0), null)
})

test('a broker forgets a topic that was deleted while it had lost ZooKeeper', async () => {
  const { world, cluster: made, client } = await cluster(14, [[1, 2, 3]])
  const controller = (await during(world, 'a controller is known', client.controller()))!
  const [away, ...others] = made.brokers.filter(({ id }) => id !== controller).map(({ id }) => id)
  await createTopic({ world, cluster: made, client }, 'fleeting', [[controller, others[0]!]])
  const { host, broker } = made.brokers[away! - 1]!
  const ensemble = made.ensemble.members.map(member => member.host)
  world.partition([host], ensemble, false)
  const { metadata } = made.brokers[controller - 1]!.broker!
  await world.until('its session is over', 10_000, () => !metadata.isAlive(away!))
  await during(world, 'the topic is deleted', client.remove(controller, 'fleeting'))
  await world.until('the others have forgotten it', 10_000, () => metadata.topic('fleeting') === null)
  assert.notEqual(broker!.metadata.topic('fleeting'), null, 'nobody could tell the broker')
  world.network.heal()
  await world.until('it has forgotten it, too', 10_000, () => broker!.metadata.topic('fleeting') === null)
  assert.notEqual(broker!.metadata.topic('orders'), null)
})

test('a broker drops a partition that was reassigned away while it had lost ZooKeeper', async () => {
  const { world, cluster: made, client } = await cluster(6, [[1, 2]])
  const controller = (await during(world, 'a controller is known', client.controller()))!
  const away = [1, 2].find(id => id !== controller)!
  const target = [1, 2, 3].filter(id => id !== away)
  const { host, broker } = made.brokers[away - 1]!
  const ensemble = made.ensemble.members.map(member => member.host)
  world.partition([host], ensemble, false)
  await world.until(
    'its session is over',
    10_000,
    () => !made.brokers[controller - 1]!.broker!.metadata.isAlive(away),
  )
  const moved = client.move(controller, 'orders', 0, target)
  assert.equal(await during(world, 'it moves', moved), errorCode.NONE)
  await world.until('the new replica is in sync', 10_000, () => isrOf(made, 0).every(id => id !== away))
  await world.pass(1_000)
  assert.notEqual(broker!.replicas.partition('orders', 0), null, 'nobody could tell the broker')
  world.network.heal()
  await world.until('it has no role any more', 10_000, () => broker!.replicas.partition('orders', 0) === null)
})

test('the log of an earlier topic of the same name is set aside, and the new one works', async () => {
  const install = ({ brokers, world }: SimulatedCluster) => {
    const { disk } = world.machine(brokers[1]!.host)
    disk.install('/kafka/orders-0/partition.metadata', 'version: 0\ntopic_id: Yk1TzrZSQ6eFJ0ZbZ6WzXA\n')
  }
  const { world, cluster: made } = await cluster(7, [[1, 2, 3]], {}, install)
  await world.until('all are in sync', 5_000, () => isrOf(made, 0).length === 3)
  const files = [...world.machine(made.brokers[1]!.host).disk.image().keys()]
  assert.ok(files.some(path => /^\/kafka\/orders-0\.[0-9a-f]{32}-stray\/partition\.metadata$/.test(path)))
})

test('a group coordinator that was replaced unnoticed returns no stale offsets', async () => {
  const { world, cluster: made, client } = await cluster(6, [[1, 2, 3]])
  const coordinatorAt = async (broker: number) => {
    const found = await client.ask(broker, findCoordinator, 1, { key: 'readers', keyType: 0 })
    return found?.errorCode === errorCode.NONE ? found.nodeId : null
  }
  const commit = async (coordinator: number, committedOffset: number) => {
    const partitions = [{ partitionIndex: 0, committedOffset, committedMetadata: '' }]
    const topics = [{ name: 'orders', partitions }]
    const body = { groupId: 'readers', generationIdOrMemberEpoch: -1, memberId: '', topics }
    const answer = await client.ask(coordinator, offsetCommit, 5, body)
    return answer?.topics[0]?.partitions[0]?.errorCode === errorCode.NONE
  }
  /** Commits an offset at the coordinator that `broker` names. */
  const commitVia = async (broker: number, offset: number, isWanted: (coordinator: number) => boolean) => {
    for (;;) {
      const coordinator = await coordinatorAt(broker)
      if (coordinator !== null && isWanted(coordinator) && (await commit(coordinator, offset)))
        return coordinator
      await client.pause(100)
    }
  }
  const old = await during(
    world,
    'an offset is committed',
    commitVia(1, 1, () => true),
  )
  const others = made.brokers.filter(({ id }) => id !== old)
  const hosts = [...others, ...made.ensemble.members].map(({ host }) => host)
  world.partition([made.brokers[old - 1]!.host], hosts, false)
  await during(
    world,
    'another coordinator takes an offset',
    commitVia(others[0]!.id, 2, coordinator => coordinator !== old),
  )
  const topics = [{ name: 'orders', partitionIndexes: [0] }]
  const asked = client.ask(old, offsetFetch, 7, { groupId: 'readers', topics, requireStable: true })
  const answer = await during(world, 'the old coordinator is asked', asked)
  assert.notEqual(answer?.topics[0]?.partitions[0]?.committedOffset, 1)
})

test('a broker that missed the creation of a partition does not report its empty log as a loss', async () => {
  const { world, cluster: made, client } = await cluster(8, [[1, 2, 3]])
  const controller = made.brokers.find(({ broker }) => broker!.controller.isActive)!
  const others = made.brokers.filter(broker => broker !== controller)
  for (const { host } of others) world.network.block(controller.host, host)
  const assignments = [{ partitionIndex: 0, brokerIds: [controller.id, ...others.map(({ id }) => id)] }]
  const topic = { name: 'young', numPartitions: -1, replicationFactor: -1, assignments, configs: [] }
  void client.ask(controller.id, createTopics, 5, { topics: [topic], timeoutMs: 1_000 })
  await world.until(
    'only the controller has a log',
    1_000,
    () => controller.broker!.replicas.partition('young', 0)?.isLeader === true,
  )
  controller.losePower()
  await world.until('another broker leads', 20_000, () =>
    others.some(({ broker }) => broker!.replicas.partition('young', 0)?.isLeader),
  )
  await world.pass(1_000)
  for (const { broker, log } of others) {
    assert.equal(broker!.replicas.lostLogs, 0)
    assert.doesNotMatch(log, /with an empty log/)
  }
})
