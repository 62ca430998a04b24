import assert from 'node:assert/strict'
import { test } from 'node:test'
import { TransactionalProducer } from '@vivarium/kafka-client'
import { undelete } from '@vivarium/kafka-client/internal'
import { errorCode, metadata, ZERO_UUID } from '@vivarium/kafka-protocol'
import { DiskReserve } from '@vivarium/platform/internal'
import { keptTransactionsPath } from '../../../src/metadata/kept-topic-znode.ts'
import type { Transaction } from '../../../src/transactions/transaction.ts'
import { firstPartition, scene } from './scene.ts'

async function sceneWithKeptTopic() {
  const site = await scene(1)
  await site.create([1])
  await site.write({ a: '1' })
  const topicId = site.logOn(1).topicId!
  await site.delete()
  const { keptTopics, zookeeper, clock, replicas } = site.server(1).broker!
  const kept = (await site.run(keptTopics.store.find(topicId)))!
  const saveOutcome = (status: Transaction['status']) => {
    const transaction = {
      producerId: 7,
      producerEpoch: 0,
      status,
      partitions: new Set(['t 0']),
      startedMs: clock.wallMs(),
    }
    return site.run(keptTopics.transactions.save(transaction as unknown as Transaction))
  }
  const savedOutcome = async () => {
    const znode = await site.run(zookeeper.read(`${keptTransactionsPath}/${topicId}/${kept.deletedMs}-7`))
    return znode && JSON.parse(String(znode.data))
  }
  const directory = replicas.directories()[0]!
  return { run: site.run, world: site.world, directory, keptTopics, kept, saveOutcome, savedOutcome }
}

/** The sources of a topic with one partition. */
const from = (isr: number[]) => [{ isr, eligibleLeaders: [] }]

test('a purged topic is not undeleted, whether the undelete has read it before or after the purge', async () => {
  const { run, keptTopics, kept } = await sceneWithKeptTopic()
  assert.equal(await run(keptTopics.store.markPurged(kept, { version: 1 })), true)
  assert.equal(await run(keptTopics.store.replace(kept, [])), false)
  assert.equal(await run(keptTopics.undelete(kept.topicId, from([1]))), errorCode.RESOURCE_NOT_FOUND)
})

test('an undelete replaces the configuration that a late change has left behind', async () => {
  const site = await scene(1)
  await site.create([1], { 'retention.ms': '-1' })
  await site.write({ a: '1' })
  await site.delete()
  const late = JSON.stringify({ version: 1, config: { 'retention.ms': '1' } })
  await site.run(site.zookeeper.create('/config/topics/t', late))
  await site.undelete()
  const { data } = await site.run(site.zookeeper.getData('/config/topics/t'))
  assert.deepEqual([JSON.parse(String(data)).config, await site.read()], [{ 'retention.ms': '-1' }, ['a=1']])
})

test('an undelete is refused unless it names only replicas that were in sync at the deletion', async () => {
  const { run, keptTopics, kept } = await sceneWithKeptTopic()
  for (const isr of [[], [2], [1, 2]])
    assert.equal(await run(keptTopics.undelete(kept.topicId, from(isr))), errorCode.INVALID_REQUEST)
  assert.equal(await run(keptTopics.undelete(kept.topicId, from([1]))), errorCode.NONE)
})

test('a later transaction of a producer does not replace the outcome that was saved for a kept topic', async () => {
  const { saveOutcome, savedOutcome } = await sceneWithKeptTopic()
  await saveOutcome('PrepareCommit')
  await saveOutcome('PrepareAbort')
  assert.equal((await savedOutcome()).isCommitted, true)
})

test('no outcome is saved for a topic that is undeleted just after the coordinator has read it', async t => {
  const { keptTopics, kept, saveOutcome, savedOutcome } = await sceneWithKeptTopic()
  t.mock.method(keptTopics.store, 'find').mock.mockImplementationOnce(async () => {
    await keptTopics.store.replace(kept, [])
    return kept
  })
  await assert.rejects(saveOutcome('PrepareCommit'), { codeName: 'NONODE' })
  assert.equal(await savedOutcome(), null)
})

test('a purge is answered only after the files that are being removed in the background are gone', async () => {
  const { run, world, keptTopics, kept, directory } = await sceneWithKeptTopic()
  const removal = Promise.withResolvers<void>()
  directory.removals.add(removal.promise)
  let isAnswered = false
  const purging = keptTopics.purge(kept.topicId).finally(() => {
    isAnswered = true
  })
  await world.pass(5_000)
  assert.equal(isAnswered, false)
  removal.resolve()
  assert.equal(await run(purging), errorCode.NONE)
})

test('a full disk spares a kept log until its reservation would have expired, although another undelete has released it', async t => {
  const { world, keptTopics } = await sceneWithKeptTopic()
  keptTopics.reservations.reserve('t', ZERO_UUID, 5_000)
  keptTopics.reservations.reserve('t', ZERO_UUID, 0)
  t.mock.getter(DiskReserve.prototype, 'isFull', () => true)
  await world.pass(4_000)
  assert.equal(keptTopics.logs.length, 1)
  await world.pass(3_000)
  assert.equal(keptTopics.logs.length, 0)
})

test('an undelete that another one has overtaken says that the topic is no longer kept', async t => {
  const site = await scene(1)
  await site.create([1])
  await site.delete()
  const [kept] = await site.kept()
  const slow = site.connect()
  const send = slow.broker.bind(slow)
  let overtaking: Promise<unknown> | undefined
  t.mock.method(slow, 'broker', async (...request: Parameters<typeof send>) => {
    if (request[1].key === metadata.key) {
      overtaking ??= undelete(site.cluster, kept!)
      await overtaking
    }
    return send(...request)
  })
  await assert.rejects(site.run(undelete(slow, kept!)), /Topic t is no longer kept/)
})

test('an offset that an older release has saved last counts, although it has no record offset', async () => {
  const { run, keptTopics, kept } = await sceneWithKeptTopic()
  const first = { partition: 0, offset: 1, metadata: '', recordOffset: 7 }
  const last = { partition: 0, offset: 2, metadata: '' }
  for (const offset of [first, last])
    await run(keptTopics.store.keepOffsets(kept.topicId, { version: 1, groupId: 'g', offsets: [offset] }))
  const [group] = await run(keptTopics.store.offsetsOf(kept.topicId))
  assert.deepEqual(group!.offsets, [last])
})

for (const emptied of [1, 2])
  test(`a replica that has erased its kept log since an undelete chose it does not wipe out the other one (broker ${emptied})`, async () => {
    const site = await scene(2)
    await site.create([1, 2])
    await site.write({ a: '1' })
    const topicId = site.logOn(1).topicId!
    await site.delete()
    const { keptTopics } = site.server(emptied).broker!
    await site.run(keptTopics.strayLogs.erase(keptTopics.logs[0]!, 'its disk is full'))
    assert.equal(await site.run(keptTopics.undelete(topicId, from([1, 2]))), errorCode.NONE)
    await site.world.pass(5_000)
    await site.untilInSync([1, 2])
    assert.deepEqual([await site.read(), site.logOn(emptied).logEndOffset], [['a=1'], 1])
  })

test('a transaction survives the deletion of a topic that its restarted coordinator has never heard of', async () => {
  const single = { 'offsets.topic.replication.factor': 1, 'transaction.state.log.replication.factor': 1 }
  const site = await scene(1, single)
  await site.create([1])
  const producer = new TransactionalProducer(site.connect(), { transactionalId: 'writer' })
  await site.run(producer.send([{ ...firstPartition, key: 'a', value: '1' }]))
  await site.kill(1)
  await site.run(site.zookeeper.create('/admin/delete_topics/t', null))
  // The new controller announces itself first, and stores the topic as kept only after the broker has looked.
  site.server(1).onCreated = ({ zookeeper }) => {
    const multi = zookeeper.multi.bind(zookeeper)
    zookeeper.multi = async operations => {
      if (operations.some(({ path }) => path.startsWith('/admin/kept_topics')))
        await new Promise<void>(resolve => site.world.timeline.after(100, resolve))
      return multi(operations)
    }
  }
  await site.boot(1)
  await site.run(producer.commit())
  await site.undelete()
  await site.write({ b: '2' })
  assert.deepEqual(await site.read(), ['a=1', 'b=2'])
})

test('a transaction whose records were all deleted before its topic does not hang after the undelete', async () => {
  const site = await scene(2)
  await site.create([1, 2])
  const producer = new TransactionalProducer(site.connect(), { transactionalId: 'writer' })
  await site.run(producer.send([{ ...firstPartition, key: 'a', value: '1' }]))
  await site.run(site.admin.deleteRecords([{ ...firstPartition, offset: 1 }]))
  await site.delete()
  await site.run(producer.abort())
  await site.undelete()
  await site.write({ b: '2' })
  const led = site.server(site.state()!.leader).broker!.replicas.partition('t', 0)!
  assert.equal(
    led.log.producers.active().some(({ transactionStart }) => transactionStart >= 0),
    false,
  )
  assert.deepEqual(await site.read(), ['b=2'])
})

test('a partition that no broker has does not cost the records of the others, if the operator agrees', async () => {
  const site = await scene(2)
  await site.run(
    site.admin.createTopics([
      {
        name: 't',
        partitions: 2,
        replicas: [
          [1, 2],
          [1, 2],
        ],
      },
    ]),
  )
  await site.write({ a: '1' })
  await site.delete()
  for (const id of [1, 2]) {
    const { strayLogs } = site.server(id).broker!.keptTopics
    await site.run(strayLogs.erase(strayLogs.all.find(log => log.partition === 1)!, 'a test says so'))
  }
  await assert.rejects(site.undelete(), /no live broker has partition 1.*--partial/)
  const { notices } = await site.run(undelete(site.cluster, (await site.kept())[0]!, { isPartial: true }))
  assert.match(notices.join(), /No live broker had these partitions: 1\./)
  assert.deepEqual(await site.read(), ['a=1'])
})
