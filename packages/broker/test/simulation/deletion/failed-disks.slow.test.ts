// Drains, deletions, undeletes and purges on brokers with two log directories, of which one may fail.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { purge } from '@vivarium/kafka-client/internal'
import { firstPartition, type Scene, scene, sweepMs } from './scene.ts'

/** The topic has a record, and its replicas are in the directory `/a` of the brokers 1 and 2. */
async function withTwoDirectories(settings = {}): Promise<Scene> {
  const site = await scene(3, { 'log.dirs': '/a,/b', ...settings })
  await site.create([1, 2])
  await site.write({ secret: '1' })
  assert.match(site.logOn(2).folder, /^\/a/)
  return site
}

async function breakDirectory({ world, server }: Scene, id: number): Promise<void> {
  world.machine(server(id).host).disk.faults.brokenFolder = '/a'
  await world.until(
    'the directory is offline',
    120_000,
    () => server(id).broker!.replicas.directories()[0]!.failure !== null,
  )
  await world.pass(2_000)
}

async function repairDirectory(site: Scene, id: number): Promise<void> {
  await site.kill(id)
  site.world.machine(site.server(id).host).disk.faults.brokenFolder = null
  await site.boot(id)
}

test('a broker with a failed disk is drained, and erases its old log when the disk works again', async () => {
  const site = await withTwoDirectories()
  await breakDirectory(site, 2)
  await site.drain(2)
  await site.untilInSync([1, 3])
  await repairDirectory(site, 2)
  await site.world.pass(sweepMs)
  assert.deepEqual(site.filesWith(2, 'secret'), [])
})

test('a topic deletion reports that it is waiting for a broker with a failed disk, and continues once that broker is drained', async () => {
  const site = await withTwoDirectories()
  await breakDirectory(site, 2)
  await site.delete()
  await assert.rejects(site.undelete(), /failed disk/)
  await site.drain(2)
  await site.undelete()
  await site.untilInSync([1, 3])
  assert.deepEqual(await site.read(), ['secret=1'])
})

test('purging a deleted topic reports a broker with a failed disk, and that broker erases its log after the disk is repaired', async () => {
  const site = await withTwoDirectories()
  await site.delete()
  await breakDirectory(site, 2)
  assert.deepEqual(await site.run(purge(site.cluster, (await site.kept())[0]!)), [2])
  await repairDirectory(site, 2)
  await site.world.pass(sweepMs)
  assert.deepEqual(site.filesWith(2, 'secret'), [])
})

test('a topic is undeleted while a kept log is on a failed disk, and that replica returns after the repair', async () => {
  const site = await withTwoDirectories()
  await site.delete()
  await breakDirectory(site, 2)
  await site.undelete()
  await site.write({ later: '2' })
  await repairDirectory(site, 2)
  await site.reassign([2])
  assert.deepEqual(await site.read(), ['secret=1', 'later=2'])
})

test('a broker with an old log of a partition on a repaired disk and a newer log on another disk starts and serves the newer log', async () => {
  const site = await withTwoDirectories()
  await breakDirectory(site, 2)
  await site.reassign([1])
  await site.write({ later: '2' })
  await site.reassign([2])
  await repairDirectory(site, 2)
  assert.deepEqual(await site.read(), ['secret=1', 'later=2'])
})

for (const crashes of [false, true])
  test(`a purge erases a copy that was moving to another directory${crashes ? ' when its broker crashed' : ''}`, async () => {
    const site = await withTwoDirectories()
    await site.run(site.admin.alterReplicaLogDirs(2, '/b', [firstPartition]))
    await site.world.until('the copy has begun', 10_000, () => site.filesWith(2, 'secret').length > 1)
    if (crashes) {
      await site.kill(2)
      await site.drain(2)
    }
    await site.delete()
    if (crashes) await site.boot(2)
    await site.run(purge(site.cluster, (await site.kept())[0]!))
    assert.deepEqual(site.filesWith(2, 'secret'), [])
  })

test('the longer log of a deleted topic on a repaired disk does not replace the log of a new topic', async () => {
  const site = await withTwoDirectories()
  await site.write({ longer: '2' })
  await breakDirectory(site, 2)
  await site.reassign([1])
  await site.delete()
  await site.create([2])
  await site.write({ namesake: '1' })
  await repairDirectory(site, 2)
  assert.deepEqual(await site.read(), ['namesake=1'])
})

test('the old log on a repaired disk does not bring back records that have been deleted since', async () => {
  const site = await withTwoDirectories()
  await site.write({ kept: '2' })
  await breakDirectory(site, 2)
  await site.reassign([1])
  await site.reassign([2])
  await site.run(site.admin.deleteRecords([{ ...firstPartition, offset: 1 }]))
  await repairDirectory(site, 2)
  assert.deepEqual(await site.read(), ['kept=2'])
})
