// Restores as operators rehearse them: into a smaller cluster, into a cluster that is in use, and several
// times in a row.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, Producer, TransactionalProducer } from '@vivarium/kafka-client'
import { rebalance } from '@vivarium/kafka-protocol/internal'
import { type Stage, stage } from '../../test-support/src/simulation/backup-stage.ts'
import { at, create, restartAll, write } from '../../test-support/src/simulation/stage-topic.ts'
import { type Backup, compareWithCluster } from '../src/internal.ts'
import { restored } from './support.ts'

const setDefaults = ({ run, admin }: Stage, configs: Record<string, string>) =>
  run(admin.alterConfigs({ type: 'broker', name: '' }, configs))

async function compare({ run, connections }: Stage, backup: Backup) {
  const [result] = await run(compareWithCluster(connections, backup))
  return [result!.status, result!.equalRecords, ...result!.mismatches]
}

test('a cluster whose default min.insync.replicas is 2 can be restored into a single broker', async () => {
  const source = await stage({ brokers: 2 })
  await setDefaults(source, { 'min.insync.replicas': '2' })
  await create(source)
  await write(source, 3)
  await source.run(source.admin.alterConsumerGroupOffsets('g', [at(2)]))
  await source.backUp()
  const target = await restored(source, { brokers: 1 })
  assert.deepEqual(await target.read('t'), await source.read('t'))
  assert.equal((await target.run(target.admin.listConsumerGroupOffsets('g')))[0]?.offset, 2)
  await write(target, 1)
})

test('a restore does not count a drained broker when it chooses the replication factor', async () => {
  const source = await stage({ brokers: 2 })
  await create(source)
  await write(source, 3)
  await source.backUp()
  const target = await stage({ seed: 2, brokers: 2, from: source })
  const drain = { action: 'start', brokers: [2] }
  await target.run(target.cluster.controller(rebalance, drain, answer => [answer.errorCode]))
  await target.world.pass(2_000)
  await target.restore()
  assert.deepEqual(await target.read('t'), await source.read('t'))
  assert.match(target.warnings.join(), /Topic t gets replication factor 1 instead of 2/)
})

test('the default retention of the old cluster does not delete records of other topics in the target', async () => {
  const source = await stage({ brokers: 1 })
  await setDefaults(source, { 'log.retention.ms': '1000', 'message.max.bytes': '2000000' })
  await source.run(source.admin.createTopics([{ name: 'saved' }]))
  await source.backUp()
  const settings = { 'log.retention.check.interval.ms': 1_000 }
  const target = await stage({ seed: 2, brokers: 1, from: source, settings })
  await create(target)
  await write(target, 3)
  await target.restore()
  await target.world.pass(10_000)
  assert.equal((await target.read('t')).length, 3)
  assert.match(target.warnings.join(), /default log.retention.ms=1000 is not restored/)
  const dataAt = async ({ run, zk }: Stage, path: string) => String((await run(zk.getData(path))).data)
  assert.match(await dataAt(target, '/config/topics/saved'), /"retention.ms":"1000"/)
  assert.match(await dataAt(target, '/config/brokers/<default>'), /message.max.bytes/)
  const empty = await restored(source, { brokers: 1 })
  assert.match(await dataAt(empty, '/config/brokers/<default>'), /log.retention.ms/)
})

test('a restored cluster is backed up and restored again, although both clusters used the same producer ids', async () => {
  const transact = async ({ run, cluster }: Stage, ends: readonly ('commit' | 'abort' | 'open')[]) => {
    for (const end of ends) {
      const producer = new TransactionalProducer(cluster, { transactionalId: 'shop' })
      await run(producer.send([{ topic: 't', value: end }]))
      if (end !== 'open') await run(producer[end]())
    }
  }
  const first = await stage({ brokers: 1 })
  await create(first)
  await transact(first, ['commit', 'abort', 'commit', 'open'])
  await first.backUp()
  const second = await restored(first, { brokers: 1 })
  second.store.objects.clear()
  await transact(second, ['commit', 'abort', 'open'])
  await second.backUp()
  const third = await restored(second, { seed: 3 })
  await restartAll(third)
  await write(third, 1, () => ({ value: 'new' }))
  const values = (await third.read('t')).map(record => record.split('=')[1])
  assert.deepEqual(values, ['commit', 'commit', 'commit', 'new'])
})

test('a comparison matches a topic that was deleted and restored, but reports a new topic with the same name as recreated', async () => {
  const site = await stage({ brokers: 1 })
  const remove = () => site.run(site.admin.deleteTopics(['t'])).then(() => site.world.pass(2_000))
  await create(site)
  await write(site, 3)
  const { backup } = await site.backUp()
  await remove()
  await site.restore()
  assert.deepEqual(await compare(site, backup), ['compared', 3])
  await remove()
  await create(site)
  await write(site, 3)
  assert.deepEqual(await compare(site, backup), ['recreated', 0])
})

test('a topic that is replaced during a comparison is reported as recreated, not as a mismatch', async t => {
  const site = await stage({ brokers: 1 })
  await create(site)
  await write(site, 3)
  const { backup } = await site.backUp()
  t.mock.method(Admin.prototype, 'describeConfigs').mock.mockImplementationOnce(async () => {
    await site.admin.deleteTopics(['t'])
    await site.cluster.pause(2_000)
    await site.admin.createTopics([{ name: 't', partitions: 1 }])
    return []
  })
  assert.deepEqual(await compare(site, backup), ['recreated', 0])
})

test('a comparison reports no missing partition if a broker has not yet heard that the topic has grown', async t => {
  const site = await stage({ brokers: 1 })
  await site.run(site.admin.createTopics([{ name: 't', partitions: 2 }]))
  await write(site, 3)
  const { backup } = await site.backUp()
  const stale = (await site.run(site.admin.describeTopics())).map(topic => ({
    ...topic,
    partitions: topic.partitions.slice(0, 1),
  }))
  t.mock.method(Admin.prototype, 'describeTopics').mock.mockImplementationOnce(async () => stale)
  assert.deepEqual(await compare(site, backup), ['compared', 3])
})

test('a comparison reports the target cluster’s own alerts topic as recreated, not as a mismatch', async () => {
  const alert = async ({ run, admin, cluster }: Stage, value: string) => {
    await run(admin.createTopics([{ name: 'alerts', partitions: 1 }]))
    await run(new Producer(cluster).send([{ topic: 'alerts', value }]))
  }
  const source = await stage({ brokers: 1 })
  await alert(source, 'old')
  const { backup } = await source.backUp()
  const target = await stage({ seed: 2, brokers: 1, from: source })
  await alert(target, 'new')
  await target.restore()
  assert.deepEqual(await compare(target, backup), ['recreated', 0])
})

test('a restore names the skipped topics of the monitor in one warning', async () => {
  const topics = ['alerts', 'zookeeper-logs'].map(name => ({ name, partitions: 1 }))
  const source = await stage({ brokers: 1 })
  await source.run(source.admin.createTopics(topics))
  await source.backUp()
  const target = await stage({ seed: 2, brokers: 1, from: source })
  await target.run(target.admin.createTopics(topics))
  await target.restore()
  assert.equal(target.warnings.length, 1)
  assert.match(target.warnings[0]!, /skipped: alerts, zookeeper-logs\./)
})

test('a comparison does not count transaction markers as records', async () => {
  const source = await stage({ brokers: 1 })
  await create(source)
  const producer = new TransactionalProducer(source.cluster, { transactionalId: 'shop' })
  await source.run(producer.transaction(tx => tx.send(['a', 'b'].map(value => ({ topic: 't', value })))))
  await source.world.pass(1_000)
  const { backup } = await source.backUp()
  assert.deepEqual(await compare(source, backup), ['compared', 2])
  await source.run(source.admin.deleteRecords([at(3)]))
  const [emptied] = await source.run(compareWithCluster(source.connections, backup))
  assert.equal(emptied!.removedRecords, 2)
})
