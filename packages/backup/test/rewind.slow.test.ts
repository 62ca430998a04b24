// A stream application has had a bug since a backup. Its instances always keep their state folder.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Producer } from '@vivarium/kafka-client'
import { app, int64, mean, type StartOptions, sum, text, topic } from '@vivarium/streams'
import { Instance } from '../../streams/src/runtime/instance.ts'
import { StateInMemory } from '../../streams/src/runtime/state-folders.ts'
import { readAll, type Stage, stage } from '../../test-support/src/simulation/backup-stage.ts'
import { rewindApplication } from '../src/rewind/rewind.ts'
import { type RewindOptions, withRewindPlan } from '../src/rewind/rewind-plan.ts'
import { beforeRequests, restored } from './support.ts'

const orders = topic('orders', { value: text })
const prices = topic('prices', { value: int64 })
const totals = topic('totals', { value: int64 })

/** Adds up the price of each ordered item, behind a repartition and a join with a table. */
function shop({ id = 'shop', factor = 1, statistic = sum, step = 'totals' } = {}) {
  const application = app(id)
  const results = application
    .stream(orders)
    .keyBy(item => item)
    .repartition('items')
    .leftJoin('priced', application.table(prices), (_, price) => price ?? 0)
    .groupByKey()
    .aggregate(
      step,
      statistic(price => price * factor),
    )
    .toStream()
  if (id === 'shop') results.to(totals)
  return application
}

/** Returns a function that runs a version of an application until it has caught up. */
function deployer({ options, run, world }: Stage, own: Partial<StartOptions> = {}) {
  const folders = new Map<string, StateInMemory>()
  return async ({ topology } = shop(), forMs = 10_000) => {
    const folder = folders.get(topology.applicationId) ?? new StateInMemory()
    folders.set(topology.applicationId, folder)
    const instance = new Instance(topology, { ...options, onEvent: () => {}, ...own }, folder)
    await run(instance.start())
    await Promise.race([instance.done, world.pass(forMs)])
    await run(instance.close())
  }
}

async function setUp(own: Partial<StartOptions> = {}) {
  const site = await stage({ brokers: 1 })
  const { run, admin, cluster, connections, world } = site
  await run(admin.createTopics([orders, prices, totals].map(({ name }) => ({ name, partitions: 2 }))))
  const producer = new Producer(cluster)
  const deploy = deployer(site, own)
  const order = async (...items: string[]) => {
    await run(producer.send(items.map((value, i) => ({ topic: orders, key: `customer-${i}`, value }))))
    await world.pass(1_000)
  }
  const price = async (key: string, value: number) => {
    await run(producer.send({ topic: prices, key, value }))
    await world.pass(1_000)
  }
  const rewind = (wishes: Partial<RewindOptions> = {}) =>
    run(
      withRewindPlan(connections, { applicationId: 'shop', ...wishes }, async plan => {
        await rewindApplication(connections, plan)
        return plan
      }),
    )
  await price('tea', 3)
  await price('cake', 1)
  await order('tea', 'tea', 'cake')
  await deploy()
  return { ...site, deploy, order, price, rewind, latest: () => latestTotals(site) }
}

async function latestTotals({ run, cluster }: Stage) {
  const records = await run(readAll(cluster, totals.name))
  return Object.fromEntries(records.map(({ key, value }) => [key, Number(value!.readBigInt64BE())]))
}

/** Takes a backup, and then processes more records with a bug. A batch query gives `rightTotals`. */
async function withBug(own: Partial<StartOptions> = {}) {
  const site = await setUp(own)
  const { backUp, order, price, deploy, latest } = site
  await backUp()
  await order('tea', 'cake')
  await price('tea', 5)
  await price('cake', 7)
  await order('tea', 'cake')
  await deploy(shop({ factor: 100 }))
  assert.deepEqual(await latest(), { tea: 806, cake: 801 })
  return site
}
const rightTotals = { tea: 14, cake: 9 }

test('after a rewind, the state equals that of a batch query, and the inputs and outputs keep their records', async () => {
  const { rewind, deploy, latest, read, backUp, cluster, warnings } = await withBug()
  const beforeMs = cluster.clock.wallMs()
  await backUp()
  const kept = async () => [await read('orders'), await read('prices'), await read('totals')]
  const records = await kept()
  const { replays } = await rewind({ beforeMs })
  assert.equal(
    replays.reduce((count, { from, to }) => count + to - from, 0),
    6,
  )
  assert.deepEqual([await kept(), warnings], [records, []])
  await deploy()
  assert.deepEqual(await latest(), rightTotals)

  await rewind({ beforeMs })
  await deploy(shop({ factor: 2 }))
  assert.deepEqual(await latest(), { tea: 22, cake: 17 })
})

test('the plan lists what is processed again, also after the offsets were moved backwards', async () => {
  const { rewind, deploy, latest, run, admin } = await withBug()
  const starts = [0, 1].map(partition => ({ topic: orders.name, partition, offset: 0 }))
  await run(admin.alterConsumerGroupOffsets('shop', starts))
  await assert.rejects(deploy(), /moved backwards.*vivarium rewind/s)
  const { replays } = await rewind()
  assert.equal(
    replays.reduce((count, { from, to }) => count + to - from, 0),
    6,
  )
  await deploy()
  assert.deepEqual(await latest(), rightTotals)
})

test('records that were waiting in a repartition topic at the backup count once', async () => {
  const { options, run, world, order, backUp, rewind, deploy, latest, admin, read } = await setUp()
  const instance = new Instance(shop().topology, { ...options, onEvent: () => {} }, new StateInMemory())
  await run(instance.start())
  await world.pass(5_000)
  for (const task of instance.tasks.running.values()) if (task.sub.stores.length > 0) task.run = () => 0
  await order('tea', 'tea')
  await backUp()
  await run(instance.close())
  assert.deepEqual(await latest(), { tea: 6, cake: 1 })
  await deploy(shop({ factor: 100 }), 40_000)
  const topic = 'shop-items-repartition'
  await run(
    admin
      .listConsumerGroupOffsets('shop')
      .then(all => admin.deleteRecords(all.filter(entry => entry.topic === topic))),
  )
  assert.deepEqual(await read(topic), [])
  await rewind()
  await deploy()
  assert.deepEqual(await latest(), { tea: 12, cake: 1 })
})

for (const request of ['DeleteTopics', 'RestoreRecords', 'Produce', 'RestoreOffsets'])
  test(`a rewind that is interrupted at ${request} blocks the application, and can be repeated`, async () => {
    const site = await withBug()
    const { rewind, deploy, latest, backUp, zk, run } = site
    let isInterrupted = true
    beforeRequests(site, api =>
      isInterrupted && api === request ? Promise.reject(new Error('interrupted')) : null,
    )
    await assert.rejects(rewind(), /interrupted/)
    isInterrupted = false
    await assert.rejects(deploy(), /rewind of 'shop' to backup \w+ is unfinished/)
    const { id } = (await backUp()).backup
    await assert.rejects(rewind({ backupId: id }), /leaves out topic|during an unfinished rewind/)
    await rewind()
    await deploy()
    assert.deepEqual(await latest(), rightTotals)
    assert.deepEqual((await run(zk.getChildren('/admin/restores'))).children, [])
  })

test('other applications are left alone, even if their names overlap', async () => {
  const { rewind, deploy, latest, backUp, order, run, admin, cluster } = await setUp()
  const versions = [shop({ step: 'v2-sums' }), shop({ id: 'shop-v2' })]
  for (const version of versions) await deploy(version)
  await backUp()
  await order('tea')
  for (const version of versions) await deploy(version)
  const idsOf = async () =>
    new Map((await run(cluster.refresh(null))).map(({ name, topicId }) => [name, topicId]))
  const changedBy = async (applicationId: string) => {
    const before = await idsOf()
    await rewind({ applicationId })
    const after = await idsOf()
    return [...before.keys()].filter(
      name => name.startsWith('shop-v2') && after.get(name) !== before.get(name),
    )
  }
  const offsets = await run(admin.listConsumerGroupOffsets('shop-v2'))
  assert.deepEqual(await changedBy('shop'), ['shop-v2-sums-changelog'])
  assert.deepEqual(await run(admin.listConsumerGroupOffsets('shop-v2')), offsets)
  const changed = await changedBy('shop-v2')
  assert.ok(changed.includes('shop-v2-totals-changelog') && !changed.includes('shop-v2-sums-changelog'))
  await deploy(versions[0])
  assert.equal((await latest()).tea, 3)
})

test('a rewind is refused, and changes nothing, if input is missing or the application runs', async () => {
  const { rewind, run, admin, options, world, cluster } = await withBug()
  const topics = await run(cluster.refresh(null))
  await assert.rejects(rewind({ applicationId: 'shoop' }), /has no offsets of application shoop/)
  await assert.rejects(rewind({ beforeMs: 0 }), /has no backup from before/)
  const instance = new Instance(shop().topology, { ...options, onEvent: () => {} }, new StateInMemory())
  await run(instance.start())
  await world.pass(3_000)
  await assert.rejects(rewind(), /Application shop is running/)
  await run(instance.close())
  const partitions = [0, 1].map(partition => ({ topic: orders.name, partition }))
  await run(admin.listOffsets(partitions, 'latest').then(ends => admin.deleteRecords(ends)))
  await assert.rejects(rewind(), /Retention has deleted the offsets \d+ to \d+ of orders-/)
  await run(
    admin.deleteTopics([orders.name]).then(() => admin.createTopics([{ name: orders.name, partitions: 2 }])),
  )
  await assert.rejects(rewind(), /Topic orders has been created again/)
  const idsOf = (all: typeof topics) =>
    all.flatMap(({ name, topicId }) => (name === orders.name ? [] : topicId)).sort()
  assert.deepEqual(idsOf(await run(cluster.refresh(null))), idsOf(topics))
})

test('a rewind warns of at-least-once', async () => {
  const { rewind, warnings, deploy, latest } = await withBug({ guarantee: 'at-least-once' })
  await rewind()
  assert.match(warnings.join(), /shop ran at-least-once/)
  await deploy()
  assert.deepEqual(await latest(), rightTotals)
})

test('a step that no longer fits the restored state is refused', async () => {
  const { rewind, deploy } = await withBug()
  await rewind()
  await assert.rejects(deploy(shop({ statistic: mean })), /has stored the statistic sum/)
})

test('an application starts in a cluster that was restored from an earlier backup', async () => {
  const target = await restored(await withBug())
  await target.run(new Producer(target.cluster).send({ topic: orders, key: 'ann', value: 'tea' }))
  await deployer(target)()
  assert.equal((await latestTotals(target)).tea, 9)
})

test('a rewind leaves alone the topics of others whose names look like the application’s', async () => {
  const { run, admin, cluster, backUp, rewind, read, deploy, latest } = await setUp()
  const names = ['shop-customers-changelog', 'shop-customers-repartition']
  await run(admin.createTopics(names.map(name => ({ name, partitions: 1 }))))
  const write = () => run(new Producer(cluster).send(names.map(topic => ({ topic, value: 'x' }))))
  await write()
  await backUp()
  await write()
  const before = await latest()
  const { deleted } = await rewind()
  for (const name of ['shop-items-repartition', 'shop-totals-changelog'])
    assert.ok(deleted.includes(name), name)
  for (const name of names) assert.equal((await read(name)).length, 2)
  await deploy()
  assert.deepEqual(await latest(), before)
})
