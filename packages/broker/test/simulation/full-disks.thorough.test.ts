import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, Cluster, TransactionalProducer } from '@vivarium/kafka-client'
import { deleteTopics, errorCode, incrementalAlterConfigs, offsetCommit } from '@vivarium/kafka-protocol'
import { brokerPort, during, type SimulatedBroker } from '../../../test-support/src/simulation/cluster.ts'
import { type ClusterWithTopic, clusterWithOrders, createTopic } from './orders.ts'
import { isWhole } from './replicas.ts'

const settings = {
  'vivarium.disk.reserve.bytes': 60_000,
  'min.insync.replicas': 2,
  'log.segment.bytes': 2 ** 30,
  'log.retention.ms': -1,
  'log.retention.check.interval.ms': 300_000,
  'replica.lag.time.max.ms': 30_000,
  'auto.leader.rebalance.enable': 'false',
}

async function scene() {
  const made = await clusterWithOrders(1, [[1, 2, 3]], settings)
  const { world, cluster, client } = made
  await world.pass(2_000)
  const state = () => cluster.brokers[1]!.broker!.metadata.partition('orders', 0)!
  const write = () =>
    during(world, 'a write ends', client.write(state().leader, 'orders', 0, 'x'.repeat(5_000)))
  const writeUntil = async (code: number, withinMs: number) => {
    for (const endMs = world.nowMs + withinMs; (await write()) !== code; await world.pass(20))
      assert.ok(world.nowMs < endMs, `no write returns ${code}`)
  }
  for (let n = 0; n < 40; n++) await write()
  return {
    ...made,
    state,
    write,
    writeUntil,
    disks: cluster.brokers.map(({ host }) => world.machine(host).disk),
  }
}

async function lowerRetention({ world, client }: ClusterWithTopic): Promise<void> {
  const configs = [{ name: 'retention.ms', configOperation: 0, value: '1000' }]
  const resources = [{ resourceType: 2, resourceName: 'orders', configs }]
  const response = await during(
    world,
    'it is altered',
    client.ask(1, incrementalAlterConfigs, 1, { resources }),
  )
  assert.equal(response!.responses[0]!.errorCode, errorCode.NONE)
}

async function assertReadable({ world, client }: ClusterWithTopic, id: number): Promise<void> {
  const fetched = await during(world, 'it is read', client.fetch({ id, epoch: -1 }, 'orders', 0, 0))
  assert.ok(fetched!.records!.length > 0)
}

for (const [who, leftBytes] of [
  ['producers', 150_000],
  ['other programs', 0],
] as const)
  test(`when ${who} fill all disks, reads and commits go on, and writes resume after the retention is lowered`, async () => {
    const made = await scene()
    const { world, cluster, client, disks, writeUntil } = made
    for (const disk of disks) disk.capacityBytes = disk.usedBytes + leftBytes
    await world.pass(leftBytes === 0 ? 0 : 1_100)
    await writeUntil(errorCode.KAFKA_STORAGE_ERROR, 5_000)
    await during(world, 'the offsets topic is created', client.coordinator('readers'))
    await world.pass(3_000)
    await assertReadable(made, 1)
    const coordinator = await during(world, 'it is found', client.coordinator('readers'))
    const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, committedOffset: 1 }] }]
    const committed = await during(
      world,
      'it commits',
      client.ask(coordinator!, offsetCommit, 8, { groupId: 'readers', topics }),
    )
    assert.equal(committed!.topics[0]!.partitions[0]!.errorCode, errorCode.NONE)
    assert.ok(isWhole(cluster))
    for (const { broker } of cluster.brokers)
      assert.match(broker!.problems().join(), /The disk of \/kafka is full/)
    await lowerRetention(made)
    await writeUntil(errorCode.NONE, 2_000)
  })

test('a broker that is the only one with a full disk hands over leadership, leaves the ISR, and later rejoins', async () => {
  const { world, disks, state, write, writeUntil } = await scene()
  disks[0]!.capacityBytes = disks[0]!.usedBytes
  await world.until('another broker leads', 3_000, () => state().leader === 2)
  for (let n = 0; n < 20; n++) await writeUntil(errorCode.NONE, 2_000)
  const { isr, leaderEpoch } = state()
  assert.deepEqual(isr, [2, 3])
  await world.pass(5_000)
  assert.equal(state().leaderEpoch, leaderEpoch)
  disks[0]!.capacityBytes *= 10
  await world.until('it is in sync', 3_000, () => state().isr.length === 3)
  assert.equal(await write(), errorCode.NONE)
})

for (const remedy of ['retention', 'deletion'])
  test(`killed brokers restart on completely full disks without a ballast file, and recover through ${remedy}`, async () => {
    const made = await scene()
    const { world, cluster, client, disks, state } = made
    for (const broker of cluster.brokers) broker.kill()
    for (const disk of disks) {
      disk.replace('/kafka/.disk-reserve')
      disk.capacityBytes = disk.usedBytes
    }
    for (const broker of cluster.brokers) broker.boot()
    await world.until('all are in sync', 10_000, () => isWhole(cluster))
    await world.pass(35_000)
    await assertReadable(made, state().leader)
    const controller = await during(world, 'it is known', client.controller())
    if (remedy === 'retention') await lowerRetention(made)
    else void client.ask(controller!, deleteTopics, 4, { topicNames: ['orders'], timeoutMs: 1_000 })
    await world.until('there is space', 3_000, () =>
      cluster.brokers.every(({ broker }) => broker!.problems().length === 0),
    )
  })

test('a broker with a completely full disk and no ballast file shuts down cleanly and keeps its records', async () => {
  const made = await scene()
  const { world, cluster, disks } = made
  const [broker, disk] = [cluster.brokers[0]!, disks[0]!]
  disk.replace('/kafka/.disk-reserve')
  disk.capacityBytes = disk.usedBytes
  await during(world, 'it stops', broker.shutDown())
  assert.equal(broker.failure, null)
  assert.match(broker.log, /too full for a clean shutdown/)
  broker.boot()
  await world.until('all are in sync', 10_000, () => isWhole(cluster))
  await assertReadable(made, 1)
})

test('a broker shuts down without an error while a write and the controller wait for space', async () => {
  const made = await clusterWithOrders(1, [[1, 2, 3]], { ...settings, 'controlled.shutdown.enable': 'false' })
  const { world, cluster, client } = made
  await world.pass(2_000)
  assert.equal(await during(world, 'it is written', client.write(1, 'orders', 0, 'x')), errorCode.NONE)
  const broker = cluster.brokers[0]!
  const { disk } = world.machine(broker.host)
  disk.replace('/kafka/.disk-reserve')
  disk.capacityBytes = disk.usedBytes
  void client.write(1, 'orders', 0, 'x'.repeat(5_000), 10)
  await world.pass(30)
  void client.create('payments', 3, 3)
  await world.pass(300)
  await during(world, 'it stops', broker.shutDown())
  assert.equal(broker.failure, null)
  assert.match(broker.log, /too full for a clean shutdown/)
})

test('a ZooKeeper server on a full disk keeps working by freeing its ballast file, so that retention can be lowered', async () => {
  const made = await scene()
  const [member] = made.cluster.ensemble.members
  const { disk } = made.world.machine(member!.host)
  await made.world.pass(5_000)
  disk.capacityBytes = disk.usedBytes
  for (let n = 0; n < 100; n++) await lowerRetention(made)
  assert.match(member!.server!.view.problems().join(), /is full/)
})

/** A cluster in which another program has just taken every byte of the first broker's disk. */
async function sceneWithExhaustedDisk() {
  const made = await scene()
  const { world, cluster, client } = made
  const disk = made.disks[0]!
  disk.replace('/kafka/.disk-reserve')
  disk.capacityBytes = disk.usedBytes
  /** The partitions of the topic `payments`, as the broker with the full disk knows them. */
  const payments = () => [
    ...(cluster.brokers[0]!.broker!.metadata.topic('payments')?.partitions.values() ?? []),
  ]
  const assertWritable = async (count: number) => {
    assert.equal(payments().length, count)
    for (const [index, { leader }] of payments().entries())
      assert.equal(
        await during(world, 'it is written', client.write(leader, 'payments', index, 'x')),
        errorCode.NONE,
      )
  }
  return { ...made, disk, payments, assertWritable }
}

test('new replicas on a completely full disk go offline at once, and join the ISR when space returns', async () => {
  const { world, cluster, client, disk, payments, assertWritable } = await sceneWithExhaustedDisk()
  void client.create('payments', 30, 3)
  await world.pass(1_000)
  await assertWritable(30)
  assert.ok(payments().every(({ isr }) => !isr.includes(1)))
  disk.capacityBytes *= 100
  await world.until('all are in sync', 5_000, () => isWhole(cluster))
  await assertWritable(30)
})

test('new topics avoid a broker for as long as its disk is full', async () => {
  const { world, cluster, client, disk, assertWritable } = await sceneWithExhaustedDisk()
  await world.pass(2_100)
  await during(world, 'it is created', client.create('payments', 6, 2))
  await world.pass(500)
  await assertWritable(6)
  disk.capacityBytes *= 100
  await world.pass(2_100)
  await during(world, 'it is created', client.create('refunds', 3, 1))
  await world.pass(500)
  assert.ok([...cluster.brokers[0]!.broker!.replicas.partitions()].some(({ topic }) => topic === 'refunds'))
})

test('deleting a topic frees a completely full disk, and a sole replica that had no space then leads', async () => {
  const made = await sceneWithExhaustedDisk()
  const { world, cluster, client, payments } = made
  await createTopic(made, 'payments', [[1]])
  await world.until('it is offline', 1_000, () => payments()[0]!.leader === -1)
  const controller = await during(world, 'it is known', client.controller())
  void client.ask(controller!, deleteTopics, 4, { topicNames: ['orders'], timeoutMs: 1_000 })
  await world.pass(4_000)
  await made.assertWritable(1)
  assert.deepEqual(cluster.brokers[0]!.broker!.problems(), [])
})

test('the deletion of a topic whose replica had no space finishes when space returns', async () => {
  const made = await sceneWithExhaustedDisk()
  const { world, cluster, client, disk } = made
  await createTopic(made, 'payments', [[1, 2, 3]])
  const id = await during(world, 'it is known', client.controller())
  void client.ask(id!, deleteTopics, 4, { topicNames: ['payments'], timeoutMs: 1_000 })
  await world.pass(2_000)
  disk.capacityBytes *= 100
  const { controller } = cluster.brokers[id! - 1]!.broker!
  await world.until('it is deleted', 3_000, () => !controller.isDeleting('payments'))
  assert.equal(cluster.brokers[0]!.broker!.replicas.partition('payments', 0), null)
})

test('a reassignment to a full disk finishes when space returns, each time that the disk fills', async () => {
  const made = await scene()
  const { world, cluster, client, writeUntil } = made
  const disk = made.disks[0]!
  for (const topic of ['payments', 'refunds', 'invoices']) {
    await createTopic(made, topic, [[2, 3]])
    await during(world, 'it is written', client.write(2, topic, 0, 'x'))
    disk.replace('/kafka/.disk-reserve')
    disk.capacityBytes = disk.usedBytes
    const controller = await during(world, 'it is known', client.controller())
    assert.equal(
      await during(world, 'it is accepted', client.move(controller!, topic, 0, [1, 2])),
      errorCode.NONE,
    )
    await writeUntil(errorCode.NONE, 10_000)
    await world.pass(2_000)
    disk.capacityBytes *= 100
    const { metadata } = cluster.brokers[0]!.broker!
    await world.until('it has moved', 10_000, () => metadata.partition(topic, 0)!.replicas.join() === '1,2')
    await world.until('all are in sync', 10_000, () => made.state().isr.length === 3)
  }
})

test('a fast producer is rejected at the reserve, although the free space is not measured again', async t => {
  const { world, cluster, disks, write } = await scene()
  disks[0]!.capacityBytes = disks[0]!.usedBytes + 100_000
  await world.pass(1_100)
  const reserve = cluster.brokers[0]!.broker!.replicas.partition('orders', 0)!.log.reserve!
  t.mock.method(reserve, 'check', async () => {})
  while ((await write()) === errorCode.NONE);
  assert.ok(disks[0]!.textOf('/kafka/.disk-reserve') !== null, 'the ballast file was not needed')
})

for (const [others, leftBytes] of [
  ['have room', 10_000_000],
  ['are short of space too', 110_000],
] as const)
  test(`a broker with an exhausted disk hands over its groups and transactions to brokers that ${others}`, async () => {
    const { world, cluster } = await clusterWithOrders(1, [[2, 3, 1]], {
      ...settings,
      'offsets.topic.num.partitions': 3,
      'transaction.state.log.num.partitions': 3,
    })
    const { clock, network, random } = world.machine('10.0.4.2').start()
    const bootstrapServers = cluster.brokers.map(({ host }) => `${host}:${brokerPort}`)
    const client = new Cluster({ bootstrapServers, clock, network, random, logger: false })
    const names = Array.from({ length: 9 }, (_, index) => `billing-${index}`)
    const producers = names.map(transactionalId => new TransactionalProducer(client, { transactionalId }))
    const work = async (offset: number) => {
      const offsets = [{ topic: 'orders', partition: 0, offset }]
      const commits = names.map(group => new Admin(client).alterConsumerGroupOffsets(group, offsets))
      const transactions = producers.map(producer =>
        producer.transaction(async transaction => transaction.send([{ topic: 'orders', value: 'paid' }])),
      )
      await Promise.all([...commits, ...transactions])
    }
    await during(world, 'all coordinators work', work(1))

    const [exhausted, ...rest] = cluster.brokers.map(({ host }) => world.machine(host).disk)
    for (const disk of rest) disk.capacityBytes = disk.usedBytes + leftBytes
    await world.pass(1_100)
    exhausted!.faults = { ...exhausted!.faults, isFull: true }
    const sinceMs = world.nowMs
    await during(world, 'all coordinators work again', work(2))
    assert.ok(world.nowMs - sinceMs < 10_000, `it took ${world.nowMs - sinceMs} ms`)
  })

const withLongJournal = { ...settings, 'vivarium.journal.bytes': 1_000_000 }

function journalBytesOf({ machine }: SimulatedBroker): number {
  const files = machine.disk.image().entries()
  return files.reduce((sum, [path, { length }]) => sum + (path.includes('.journal') ? length : 0), 0)
}

test('a full disk gets the space of its journal back within a second', async () => {
  const assignments = Array.from({ length: 8 }, () => [1, 2, 3])
  const made = await clusterWithOrders(1, assignments, {
    ...withLongJournal,
    'log.flush.offset.checkpoint.interval.ms': 60_000,
  })
  const { world, cluster, client } = made
  const { disk } = cluster.brokers[0]!.machine
  await world.pass(2_000)
  const write = (index: number) => client.write(1, 'orders', index, 'x'.repeat(5_000))
  for (let n = 0; n < 20; n++)
    await during(world, 'the writes end', Promise.all(assignments.keys().map(write)))
  assert.ok(journalBytesOf(cluster.brokers[0]!) > 100_000)
  disk.capacityBytes = disk.usedBytes + 2_000
  await world.pass(1_200)
  assert.ok(journalBytesOf(cluster.brokers[0]!) < 10_000)
})

test('the journal takes less than half of the reserve at once, however many logs are written together', async () => {
  const assignments = Array.from({ length: 8 }, () => [1, 2, 3])
  const { world, cluster, client } = await clusterWithOrders(1, assignments, withLongJournal)
  const [leader, , follower] = cluster.brokers as [SimulatedBroker, SimulatedBroker, SimulatedBroker]
  const writeToAll = (value: string) =>
    Promise.all(assignments.keys().map(index => client.write(1, 'orders', index, value)))
  await during(world, 'the first writes end', writeToAll('x'))
  await world.pass(2_000)

  // The follower then gets the records of all partitions in one response.
  world.partition([leader.host], [follower.host], true)
  const writes = writeToAll('x'.repeat(10_000))
  await world.pass(100)
  world.network.heal()
  await during(world, 'the writes end', writes)
  await world.pass(500)
  assert.equal(follower.broker!.replicas.partition('orders', 7)!.log.logEndOffset, 2)
  assert.ok(journalBytesOf(follower) < settings['vivarium.disk.reserve.bytes'] / 2)
})
