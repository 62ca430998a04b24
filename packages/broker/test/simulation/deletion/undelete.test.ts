import assert from 'node:assert/strict'
import { test } from 'node:test'
import { TransactionalProducer } from '@vivarium/kafka-client'
import { createTopics, deleteTopics, errorCode, metadata } from '@vivarium/kafka-protocol'
import { pauseCommits, reserveTopicName } from '@vivarium/kafka-protocol/internal'
import { firstPartition, type Scene, scene } from './scene.ts'

test('a topic deletion stops waiting for a dead broker once that broker is drained, and an undelete works without the broker', async () => {
  const site = await scene(3)
  await site.create([1, 3])
  await site.write({ a: '1' })
  await site.kill(3)
  await site.delete()
  await assert.rejects(site.undelete(), /waits for a broker \(down: 3\).*drain/)
  await site.drain(3)
  assert.match((await site.undelete()).notices.join(), /drained brokers 3, so the drain has been resumed/)
  await site.untilInSync([1, 2])
  await site.world.pass(1_000)
  assert.deepEqual(site.state()!.replicas.toSorted(), [1, 2])
  assert.deepEqual(await site.read(), ['a=1'])
})

test('a topic whose only replica is on a drained broker can be deleted, and undeleted when that broker returns', async () => {
  const site = await scene(2)
  await site.create([2])
  await site.write({ a: '1' })
  await site.kill(2)
  await site.delete()
  await site.drain(2)
  await site.world.pass(2_000)
  await site.create([1])
  await site.boot(2)
  await site.undelete()
  assert.deepEqual(await site.read(), ['a=1'])
})

/**
 * Deletes the topic while it moves from the brokers 1 and 2 to the brokers 3 and 4. Only broker 3 has caught
 * up.
 */
async function afterDeletionDuringReassignment() {
  const site = await scene(4, { 'replica.fetch.max.bytes': 100 })
  await site.create([1, 2], { 'follower.replication.throttled.replicas': '0:4' })
  await site.run(
    site.server(4).broker!.configs.write('brokers', '4', { 'follower.replication.throttled.rate': '1' }),
  )
  await site.write({ a: '1', b: '2', c: '3' })
  await site.run(site.admin.alterPartitionReassignments([{ ...firstPartition, replicas: [3, 4] }]))
  await site.untilInSync([1, 2, 3])
  await site.delete()
  return site
}

test('a topic that is deleted during a reassignment is undeleted with its original replicas', async () => {
  const site = await afterDeletionDuringReassignment()
  await site.undelete()
  assert.deepEqual(site.state()!.replicas, [1, 2])
  assert.deepEqual(site.state()!.isr.toSorted(), [1, 2])
})

test('an undelete uses a replica that a reassignment was adding if no original replica has the records', async () => {
  const site = await afterDeletionDuringReassignment()
  for (const id of [1, 2]) await site.kill(id)
  await site.undelete()
  assert.deepEqual(site.state()!.replicas, [3, 1])
  assert.deepEqual(await site.read(), ['a=1', 'b=2', 'c=3'])
})

/** Broker 1 loses its unsynced records, and the topic is deleted before the controller can remove it from the ISR. */
async function afterPowerLossDuringDeletion() {
  const site = await scene(4, { 'offsets.topic.replication.factor': 3 })
  await site.create([1, 3])
  await site.write({ a: '1', b: '2', c: '3' })
  site.server(1).losePower()
  await site.delete()
  await site.boot(1)
  const [kept] = await site.kept()
  assert.deepEqual(kept!.partitions[0]!.formerIsr, [1, 3])
  return site
}

test('an undelete waits for the complete replica if the only live replica lost power during the deletion', async () => {
  const site = await afterPowerLossDuringDeletion()
  await site.kill(3)
  await assert.rejects(site.undelete(), /may lack records that brokers 3 have. Fix: start/)
  await site.boot(3)
  assert.deepEqual((await site.undelete()).notices, [])
  assert.deepEqual(await site.read(), ['a=1', 'b=2', 'c=3'])
})

test('an undelete does not wait for a broker that lost power during the deletion', async () => {
  const site = await afterPowerLossDuringDeletion()
  await site.kill(1)
  assert.deepEqual((await site.undelete()).notices, [])
  assert.deepEqual(await site.read(), ['a=1', 'b=2', 'c=3'])
})

test('an undelete warns of missing records if it has to use a replica that lost power during the deletion', async () => {
  const site = await afterPowerLossDuringDeletion()
  await site.kill(3)
  await site.drain(3)
  assert.match((await site.undelete()).notices.join(), /may lack their last records.*: 0\./)
})

test('an undelete uses an eligible leader replica if the last in-sync replica has lost records', async () => {
  const site = await scene(4, { 'offsets.topic.replication.factor': 3 })
  await site.create([1, 3], { 'min.insync.replicas': '2' })
  await site.write({ a: '1', b: '2', c: '3' })
  await site.kill(3)
  await site.untilInSync([1])
  site.server(1).losePower()
  // A simulated power loss may also keep all unsynced records.
  const { disk } = site.world.machine(site.server(1).host)
  for (const path of disk.image().keys())
    if (/t-0\/\d{20}\.|-offset-checkpoint$/.test(path)) disk.replace(path)
  await site.delete()
  await site.boot(1, 3)
  await site.undelete()
  assert.deepEqual(await site.read(), ['a=1', 'b=2', 'c=3'])
})

test('an undelete replaces an empty topic that a client keeps recreating', async () => {
  const site = await scene(2, { 'auto.create.topics.enable': 'true' })
  const offsets = [{ ...firstPartition, offset: 1, metadata: '' }]
  await site.create([1, 2])
  await site.write({ a: '1' })
  await site.run(site.admin.alterConsumerGroupOffsets('g', offsets))
  const client = site.connect()
  client.clock.every(20, () =>
    client.any(metadata, { topics: [{ name: 't' }], allowAutoTopicCreation: true }),
  )
  await site.run(site.zookeeper.create('/admin/delete_topics/t'))
  await site.world.pass(2_000)
  await site.run(site.admin.alterConsumerGroupOffsets('g', [{ ...firstPartition, offset: 0 }]))
  assert.match((await site.undelete()).notices.join(), /Replaced the topic .* never had a record/)
  assert.deepEqual(await site.read(), ['a=1'])
  assert.deepEqual(await site.run(site.admin.listConsumerGroupOffsets('g')), offsets)
  assert.deepEqual(await site.kept(), [])
})

test('an undelete does not replace a topic that has had a record, even if that record is deleted', async () => {
  const site = await scene(1)
  await site.create([1])
  await site.delete()
  await site.create([1])
  await site.write({ a: '1' })
  await site.run(site.admin.deleteRecords([{ ...firstPartition, offset: 1 }]))
  await assert.rejects(site.undelete(), /a topic with the same name exists, and records have been written/)
})

test('a name reservation blocks writes to an empty topic until it expires, and is rejected if the topic has a record', async () => {
  const site = await scene(1)
  await site.create([1])
  const request = { name: 't', replacedTopicId: site.logOn(1).topicId!, durationMs: 5_000 }
  const reserve = async () => (await site.run(site.cluster.any(reserveTopicName, request))).errorCode
  const startMs = site.world.nowMs
  assert.equal(await reserve(), errorCode.NONE)
  await site.write({ a: '1' })
  assert.ok(site.world.nowMs >= startMs + 5_000)
  assert.equal(await reserve(), errorCode.TOPIC_ALREADY_EXISTS)
})

async function restartAll(site: Scene) {
  for (const broker of site.brokers) broker.kill()
  await site.boot(1, 2)
}

for (const [circumstance, meanwhile] of Object.entries({
  'while its topic is deleted': async () => {},
  'after a deletion and a restart of all brokers': restartAll,
  'while another topic has the name': (site: Scene) => site.create([1, 2]),
})) {
  test(`a transaction that ends ${circumstance} has the same outcome after the undelete`, async () => {
    const site = await scene(2)
    await site.create([1, 2])
    const producer = new TransactionalProducer(site.connect(), { transactionalId: 'writer' })
    for (const outcome of ['commit', 'abort'] as const) {
      await site.run(producer.send([{ ...firstPartition, key: outcome, value: '1' }]))
      await site.delete()
      await meanwhile(site)
      await site.run(producer[outcome]())
      await site.world.pass(1_000)
      const { topicId } = (await site.kept()).at(-1)!
      if (site.state()) await site.delete()
      await site.undelete(topicId)
      await site.write({ [`after-${outcome}`]: '1' })
    }
    // The saved outcomes must not end a later transaction of the same producer.
    await site.run(producer.send([{ ...firstPartition, key: 'later', value: '1' }]))
    await restartAll(site)
    await site.run(producer.commit())
    await site.world.pass(1_000)
    assert.deepEqual(await site.read(), ['commit=1', 'after-commit=1', 'after-abort=1', 'later=1'])
  })
}

test('a log with the kept.json of release 0.1 is undeleted', async () => {
  const site = await scene(1)
  await site.create([1])
  await site.write({ a: '1' })
  const { topicId } = site.logOn(1)
  await site.delete()
  const [path] = site.filesWith(1, '"keptMs"')
  const state = `{"version":1,"topic":"t","topicId":"${topicId}","partition":0,"sizeBytes":70,"keptMs":1,"isClean":true,"recoveryPoint":1,"logStartOffset":0,"logEndOffset":1,"highWatermark":1,"cleanedTo":0}`
  await site.run(site.server(1).broker!.disk.replaceFile(path!, state))
  await site.kill(1)
  await site.boot(1)
  await site.undelete()
  assert.deepEqual(await site.read(), ['a=1'])
})

test('an undelete restores committed offsets even if their coordinator missed the deletion and the topic name was reused', async () => {
  const site = await scene(2, { 'offsets.topic.replication.factor': 1 })
  const offsets = [{ ...firstPartition, offset: 1, metadata: '' }]
  const { id: coordinator } = await site.run(
    site.cluster.retry(() => site.cluster.coordinatorOf('group', 'g')),
  )
  const other = coordinator === 1 ? 2 : 1
  await site.create([other])
  await site.write({ a: '1' })
  await site.run(site.admin.alterConsumerGroupOffsets('g', offsets))
  await site.kill(coordinator)
  await site.delete()
  await site.create([other])
  await site.boot(coordinator)
  await site.undelete()
  assert.deepEqual(await site.run(site.admin.listConsumerGroupOffsets('g')), offsets)
})

test('an undelete restores committed offsets even if their coordinator missed the deletion and its clock was ahead', async () => {
  const site = await scene(2, { 'offsets.topic.replication.factor': 1 })
  const offsets = [{ ...firstPartition, offset: 1, metadata: '' }]
  const { id: coordinator, host } = await site.run(
    site.cluster.retry(() => site.cluster.coordinatorOf('group', 'g')),
  )
  const other = coordinator === 1 ? 2 : 1
  site.world.machine(host).shiftClock(30_000)
  await site.create([other])
  await site.write({ a: '1' })
  await site.run(site.admin.alterConsumerGroupOffsets('g', offsets))
  await site.kill(coordinator)
  await site.delete()
  await site.boot(coordinator)
  await site.create([other])
  await site.undelete()
  assert.deepEqual(await site.run(site.admin.listConsumerGroupOffsets('g')), offsets)
})

for (const isEmpty of [true, false])
  test(`an undelete restores the offsets of a coordinator with a fast clock, although ${isEmpty ? 'an empty' : 'a used'} namesake has replaced them`, async () => {
    const site = await scene(2, { 'offsets.topic.replication.factor': 1, 'offsets.topic.num.partitions': 1 })
    const at = (offset: number) => [{ ...firstPartition, offset, metadata: '' }]
    const { id: coordinator, host } = await site.run(
      site.cluster.retry(() => site.cluster.coordinatorOf('group', 'g')),
    )
    const other = coordinator === 1 ? 2 : 1
    site.world.machine(host).shiftClock(30_000)
    await site.create([other])
    await site.write({ a: '1' })
    await site.run(site.admin.alterConsumerGroupOffsets('g', at(1)))
    await site.kill(coordinator)
    await site.delete()
    await site.create([other])
    await site.boot(coordinator)
    for (const groupId of ['g', 'newcomer'])
      await site.run(site.admin.alterConsumerGroupOffsets(groupId, at(0)))
    if (!isEmpty) {
      await site.write({ b: '2' })
      await site.delete()
    }
    await site.undelete()
    assert.deepEqual(await site.run(site.admin.listConsumerGroupOffsets('g')), at(1))
    assert.deepEqual(await site.run(site.admin.listConsumerGroupOffsets('newcomer')), [])
  })

/** A topic with a committed offset, whose coordinator is neither the controller nor a replica. */
async function sceneWithDistantCoordinator() {
  const site = await scene(3, { 'offsets.topic.num.partitions': 1 })
  const controller = site.controller()!.id
  const coordinator = controller === 1 ? 2 : 1
  const offsets = [{ ...firstPartition, offset: 1, metadata: '' }]
  const offsetsTopic = { name: '__consumer_offsets', partitions: 1, replicas: [[coordinator]] }
  await site.run(site.admin.createTopics([offsetsTopic]))
  await site.create([controller])
  await site.write({ a: '1' })
  await site.run(site.admin.alterConsumerGroupOffsets('g', offsets))
  return {
    ...site,
    offsets,
    /** Does not wait until all brokers know the topic. */
    createAgain() {
      const assignments = [{ partitionIndex: 0, brokerIds: [controller] }]
      const topics = [{ name: 't', numPartitions: -1, replicationFactor: -1, assignments }]
      return site.run(site.cluster.broker(controller, createTopics, { topics, timeoutMs: 1_000 }))
    },
    cutOff: () =>
      site.world.partition([site.server(controller).host], [site.server(coordinator).host], false),
    /** Undeletes the topic, and lets the coordinator hear from the controller again two seconds later. */
    async undeleteAndHeal() {
      site.world.timeline.after(2_000, () => site.world.network.heal())
      await site.undelete()
      await site.world.pass(10_000)
      return site.run(site.admin.listConsumerGroupOffsets('g'))
    },
  }
}

test('restored offsets stay although their coordinator learns late that a namesake was deleted', async () => {
  const site = await sceneWithDistantCoordinator()
  await site.delete()
  site.cutOff()
  await site.createAgain()
  await site.run(site.admin.deleteTopics(['t']))
  assert.deepEqual(await site.undeleteAndHeal(), site.offsets)
  await site.delete()
  assert.deepEqual(await site.run(site.admin.listConsumerGroupOffsets('g')), [])
})

test('the offsets of an interrupted undelete do not apply to the next topic of that name', async t => {
  const site = await sceneWithDistantCoordinator()
  await site.delete()
  await site.createAgain()
  const { keptTopics } = site.controller()!
  const failure = t.mock.method(
    Object.getPrototypeOf(keptTopics),
    'undelete',
    async () => errorCode.INVALID_REQUEST,
  )
  await assert.rejects(site.undelete(), /INVALID_REQUEST/)
  failure.mock.restore()
  assert.deepEqual(await site.run(site.admin.listConsumerGroupOffsets('g')), site.offsets)
  await site.create([1])
  assert.deepEqual(await site.run(site.admin.listConsumerGroupOffsets('g')), [])
})

test('an undelete restores the newest commit, although a former coordinator has saved an older one later', async () => {
  const site = await sceneWithDistantCoordinator()
  const topicId = site.controller()!.metadata.topic('t')!.topicId
  await site.delete()
  const outdated = { partition: 0, offset: 0, metadata: '', recordOffset: -1 }
  const { store } = site.controller()!.keptTopics
  await site.run(store.keepOffsets(topicId, { version: 1, groupId: 'g', offsets: [outdated] }))
  assert.deepEqual(await site.undeleteAndHeal(), site.offsets)
})

test('an undelete asks again to delete a namesake that was too new for the controller’s broker', async t => {
  const site = await sceneWithDistantCoordinator()
  await site.delete()
  await site.createAgain()
  const send = site.cluster.broker.bind(site.cluster) as (...given: unknown[]) => unknown
  let refusals = 1
  const unknown = { responses: [{ errorCode: errorCode.UNKNOWN_TOPIC_ID }] }
  t.mock.method(site.cluster, 'broker', async (...given: unknown[]) =>
    given[1] === deleteTopics && refusals-- > 0 ? unknown : send(...given),
  )
  const startedMs = site.world.nowMs
  await site.undelete()
  assert.deepEqual([refusals, site.world.nowMs - startedMs < 5_000], [-1, true])
})

test('an undelete waits for a coordinator that has not learned of the deletion yet', async () => {
  const site = await sceneWithDistantCoordinator()
  site.cutOff()
  await site.delete()
  assert.deepEqual(await site.undeleteAndHeal(), site.offsets)
})

test('a leader that has missed a deletion does not abort a transaction that was committed after the deletion', async () => {
  const { world, run, admin, connect, server, controller, create, undelete, read } = await scene(3, {
    'transaction.abort.timed.out.transaction.cleanup.interval.ms': 500,
    'transaction.state.log.replication.factor': 1,
  })
  const producer = new TransactionalProducer(connect(), { transactionalId: 'shop' })
  await run(admin.createTopics([{ name: 'first', partitions: 1, replicas: [[1, 2, 3]] }]))
  await run(producer.send([{ topic: 'first', value: 'x' }]))
  await run(producer.commit())
  const coordinator = controller()!.metadata.partition('__transaction_state', 0)!.leader
  const leader = [1, 2, 3].find(id => id !== coordinator && id !== controller()!.id)!
  await create([leader])
  await world.pass(2_000)
  await run(producer.send([{ topic: 't', key: 'order', value: 'paid' }]))

  // The leader gets stuck in the controller's request to delete another topic, as it would on a slow disk.
  const { replicas } = server(leader).broker!
  const disk = Promise.withResolvers<void>()
  const stopReplica = replicas.stopReplica.bind(replicas)
  replicas.stopReplica = (...request) => disk.promise.then(() => stopReplica(...request))
  for (const topic of ['first', 't']) {
    void admin.deleteTopics([topic]).catch(() => 'the deletion outlasts the request')
    await world.pass(300)
  }
  await run(producer.commit())
  await world.pass(3_000)
  disk.resolve()
  await world.pass(5_000)
  await undelete()
  assert.deepEqual(await read(), ['order=paid'])
})

test('a backup cannot pause commits until the missed commit marker of an undeleted topic is replicated', async () => {
  const site = await scene(3, { 'replica.lag.time.max.ms': 30_000 })
  const [leader, follower] = [1, 2, 3].filter(id => id !== site.controller()!.id) as [number, number]
  const producer = new TransactionalProducer(site.connect(), { transactionalId: 'shop' })
  const pause = () =>
    site.run(site.cluster.broker(leader, pauseCommits, { pauseId: 1, isPaused: true, timeoutMs: 100 }))
  await site.create([leader, follower])
  await site.run(producer.send([{ ...firstPartition, key: 'a', value: '1' }]))
  await site.delete()
  await site.run(producer.commit())
  await site.world.pass(1_000)
  site.world.partition([site.server(leader).host], [site.server(follower).host], false)
  await site.undelete()
  const refusal = await pause()
  assert.equal(refusal.errorCode, errorCode.REQUEST_TIMED_OUT)
  assert.match(refusal.errorMessage!, /undeleted partition t-0/)
  site.world.network.heal()
  await site.world.pass(5_000)
  assert.deepEqual([(await pause()).errorCode, await site.read()], [errorCode.NONE, ['a=1']])
})
