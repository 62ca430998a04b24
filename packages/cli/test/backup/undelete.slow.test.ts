import assert from 'node:assert/strict'
import { test } from 'node:test'
import { listKept, purge, undelete } from '@vivarium/kafka-client/internal'
import { type Stage, stage } from '../../../test-support/src/simulation/backup-stage.ts'
import { tieredSettings } from '../../../test-support/src/simulation/cluster.ts'
import {
  at,
  create,
  createTiered,
  restartAll,
  write,
} from '../../../test-support/src/simulation/stage-topic.ts'

const keeping = { 'vivarium.deleted.topic.retention.ms': 600_000 }

const keptFiles = ({ brokers, world }: Stage) =>
  brokers.flatMap(({ host }) =>
    [...world.machine(host).disk.image().keys()].filter(name => /-(stray|delete)\//.test(name)),
  )
const bringBack = async (on: Stage) =>
  on.run(undelete(on.cluster, (await on.run(listKept(on.cluster, 't')))[0]!))

test('undeleting a tiered topic brings back its remote records, and purging the topic erases them', async () => {
  const source = await stage({ settings: { ...tieredSettings, ...keeping } })
  await createTiered(source)
  const records = await source.read('t')
  assert.equal(records.length, 60)
  await source.run(source.admin.deleteTopics(['t']))
  await source.world.pass(40_000)
  await bringBack(source)
  assert.deepEqual(await source.read('t'), records)
  await source.run(source.admin.deleteTopics(['t']))
  await source.world.pass(1_000)
  await source.run(purge(source.cluster, (await source.run(listKept(source.cluster, 't')))[0]!))
  assert.deepEqual(keptFiles(source), [])
  await source.world.until('the bucket is empty', 40_000, () => source.remote.objects.size === 0)
})

test('a topic can be undeleted after a power loss, with one broker down and one disk replaced', async () => {
  const site = await stage({ settings: keeping })
  const { run, admin, brokers, world } = site
  await create(site, { 'retention.ms': '-1' }, 3)
  await write(site, 40)
  await run(admin.deleteRecords([at(5)]))
  await run(admin.alterConsumerGroupOffsets('g', [at(17)]))
  const records = await site.read('t')
  await run(admin.deleteTopics(['t']))
  await world.pass(1_000)
  await restartAll(site, 'losePower')
  brokers[0]!.kill()
  world.machine(brokers[0]!.host).disk.replace('/kafka')
  brokers[0]!.boot()
  await world.pass(5_000)
  brokers[1]!.kill()
  await world.pass(3_000)
  const startMs = world.nowMs
  await bringBack(site)
  assert.ok(world.nowMs - startMs < 5_000)
  assert.deepEqual(await site.read('t'), records)
  assert.deepEqual(await run(admin.listConsumerGroupOffsets('g')), [{ ...at(17), metadata: '' }])
  await write(site, 1)
  await restartAll(site)
  assert.deepEqual((await site.read('t')).slice(0, -1), records)
  assert.deepEqual(
    brokers.map(({ broker }) => broker!.replicas.partition('t', 0)!.log.logEndOffset),
    [41, 41, 41],
  )
  assert.deepEqual(keptFiles(site), [])
})

test('a deleted topic retains its share-group state for an undelete, and is erased when its retention expires', async () => {
  const site = await stage({ brokers: 1, settings: keeping })
  const { run, admin, world } = site
  await create(site)
  await write(site, 5)
  await run(admin.alterShareGroupOffsets('s', [at(3)]))
  const progress = await run(admin.listShareGroupOffsets('s'))
  await run(admin.deleteTopics(['t']))
  await world.pass(400_000)
  await bringBack(site)
  assert.deepEqual(await run(admin.listShareGroupOffsets('s')), progress)
  await run(admin.deleteTopics(['t']))
  await world.pass(590_000)
  assert.notDeepEqual(keptFiles(site), [])
  await world.pass(50_000)
  assert.deepEqual([keptFiles(site), await run(listKept(site.cluster, null))], [[], []])
})

test('a deleted topic is kept for undelete no matter when the controller is killed during the deletion', async () => {
  const site = await stage({ settings: keeping })
  const { run, admin, world, brokers } = site
  await create(site, {}, 2)
  await write(site, 5)
  await run(admin.alterConsumerGroupOffsets('g', [at(2)]))
  const records = await site.read('t')
  for (const delayMs of [0, 5, 10, 15, 20, 30, 45, 60, 90]) {
    const controller = brokers.find(({ broker }) => broker!.controller.isActive)!
    await run(site.zk.create('/admin/delete_topics/t'))
    await world.pass(delayMs)
    controller.kill()
    await world.pass(2_000)
    controller.boot()
    await world.pass(3_000)
    await bringBack(site)
    assert.deepEqual(await site.read('t'), records)
    assert.equal((await run(admin.listConsumerGroupOffsets('g')))[0]?.offset, 2)
  }
})

test('when a disk fills, the deleted topics that are kept for undelete are erased, oldest first', async () => {
  const site = await stage({
    brokers: 1,
    settings: { ...keeping, 'vivarium.disk.reserve.bytes': 60_000, 'log.segment.bytes': 1e6 },
  })
  const { disk } = site.world.machine(site.brokers[0]!.host)
  for (const _ of ['older', 'newer']) {
    await create(site)
    await write(site, 10, () => ({ value: 'x'.repeat(50_000) }))
    await site.run(site.admin.deleteTopics(['t']))
  }
  await create(site)
  disk.capacityBytes = disk.usedBytes
  await site.world.pass(3_000)
  await write(site, 1)
  assert.deepEqual(
    (await site.run(listKept(site.cluster, 't'))).map(({ sizeBytes }) => sizeBytes > 0),
    [false, true],
  )
})
