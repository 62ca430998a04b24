// The broker that stopped last, and so is the only in-sync replica, starts without its volume.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { firstPartition, scene } from './deletion/scene.ts'

const records = ['a=1', 'b=2']

/** Creates the partition `t-0`, and stops its brokers so that broker 1 is last. Broker 4 has no replica. */
async function stoppedCluster({
  replicas = [1, 2, 3],
  settings = {},
  hasRecords = true,
}: {
  replicas?: number[]
  settings?: Record<string, string>
  hasRecords?: boolean
} = {}) {
  const site = await scene(4, { 'auto.leader.rebalance.enable': 'true', ...settings })
  const { world, server, run } = site
  await site.create(replicas)
  if (hasRecords) await site.write({ a: '1', b: '2' })
  const [last] = [...server(1).broker!.replicas.partitions()]
  for (const id of [4, 3, 2, 1]) await run(server(id).shutDown())
  return {
    ...site,
    /** The log directory in which broker 1 has the partition. */
    volume: `/${last!.log.folder.split('/')[1]}`,
    leader: () => site.state()!.leader,
    /** Empties a stopped broker's directory. Returns a function that brings its files back. */
    unmount(id: number, path = '/kafka') {
      const { disk } = world.machine(server(id).host)
      const mount = disk.snapshot(path)
      disk.replace(path)
      return mount
    },
    async electUncleanly() {
      await run(site.admin.electLeaders([firstPartition], { isUnclean: true }))
      await world.pass(2_000)
    },
  }
}

test('the partition has no leader until the broker returns with its volume, and nothing is lost', async () => {
  const site = await stoppedCluster()
  const mount = site.unmount(1)
  await site.boot(1)
  assert.equal(site.leader(), -1)
  await site.boot(2, 3)
  const { leaderEpoch } = site.state()!
  await site.world.pass(20_000)
  assert.deepEqual([site.leader(), site.state()!.leaderEpoch], [-1, leaderEpoch])
  const ways = /mount the volume.*--election-type unclean --all-topic-partitions/
  assert.match(site.server(1).log, ways)
  assert.match(site.server(1).broker!.problems().join(), ways)

  await site.run(site.server(1).shutDown())
  mount()
  await site.boot(1)
  assert.deepEqual([site.leader(), await site.read()], [1, records])
  assert.deepEqual(site.server(1).broker!.problems(), [])
})

test('further restarts of the empty broker and changes of the controller erase nothing', async () => {
  const site = await stoppedCluster()
  const mount = site.unmount(1)
  await site.boot(1, 2, 3, 4)
  for (let round = 0; round < 4; round++) {
    for (const id of [1, site.controller()!.id]) {
      await site.kill(id)
      await site.boot(id)
      assert.equal(site.leader(), -1)
    }
  }
  await site.kill(1)
  mount()
  await site.boot(1)
  assert.deepEqual(await site.read(), records)
})

test('one replaced disk of two takes only its own partitions offline', async () => {
  const site = await stoppedCluster({ settings: { 'log.dirs': '/kafka,/second' } })
  await site.boot(1, 2, 3)
  await site.run(site.admin.createTopics([{ name: 'other', partitions: 1, replicas: [[1, 2, 3]] }]))
  await site.world.pass(1_000)
  for (const id of [3, 2, 1]) await site.run(site.server(id).shutDown())
  site.unmount(1, site.volume)
  await site.boot(1)
  assert.deepEqual([site.leader(), site.controller()!.metadata.partition('other', 0)!.leader], [-1, 1])
})

test('an unclean election prefers a replica with records to two empty ones', async () => {
  const site = await stoppedCluster()
  for (const id of [1, 2]) site.unmount(id)
  await site.boot(1, 2, 3)
  assert.equal(site.leader(), -1)
  await site.electUncleanly()
  await site.untilInSync([1, 2, 3])
  assert.deepEqual(await site.read(), records)
})

test('an unclean election by a new controller skips an empty replica that was told to follow the empty leader', async () => {
  const site = await stoppedCluster()
  for (const id of [1, 2]) site.unmount(id)
  await site.boot(2, 3)
  await site.boot(1)
  await site.run(site.server(1).shutDown())
  const controller = site.controller()!.id
  await site.kill(controller)
  await site.boot(controller)
  await site.electUncleanly()
  await site.untilInSync([2, 3])
  assert.deepEqual(await site.read(), records)
})

test('the automatic unclean election of a topic that allows it does the same', async () => {
  const site = await stoppedCluster()
  site.unmount(1)
  await site.boot(2, 3, 4)
  // The controller reads the setting at each election, and is not notified of this change.
  const config = { 'unclean.leader.election.enable': 'true' }
  await site.run(site.zookeeper.setData('/config/topics/t', JSON.stringify({ version: 1, config })))
  await site.boot(1)
  await site.untilInSync([1, 2, 3])
  assert.deepEqual(await site.read(), records)
})

for (const survivor of [1, 2])
  test(`one unclean election lets the empty broker ${survivor} lead if no other replica is up`, async () => {
    const site = await stoppedCluster()
    site.unmount(survivor)
    await site.boot(survivor)
    await site.electUncleanly()
    await site.write({ c: '3' })
    assert.deepEqual([site.leader(), await site.read()], [survivor, ['c=3']])
    assert.equal(site.server(survivor).broker!.replicas.lostLogs, 1)
    assert.match(site.server(survivor).log, /leads t-0 with an empty log/)
  })

test('the partition goes on by itself once all replicas are back without their volumes', async () => {
  const site = await stoppedCluster()
  for (const id of [1, 2, 3]) site.unmount(id)
  await site.boot(1, 2)
  assert.equal(site.leader(), -1)
  await site.boot(3)
  await site.untilInSync([1, 2, 3])
  assert.equal(site.server(1).broker!.replicas.lostLogs, 1)
})

test('a partition that never had a record goes on by itself once all replicas are back', async () => {
  const site = await stoppedCluster({ hasRecords: false })
  site.unmount(1)
  await site.boot(1, 2, 3)
  await site.untilInSync([1, 2, 3])
})

test('a replica with an intact log leads alone, even if that log has no records', async () => {
  const site = await stoppedCluster({ hasRecords: false })
  await site.boot(1)
  assert.equal(site.leader(), 1)
})

test('a replaced log that has caught up with an empty partition counts as intact', async () => {
  const site = await stoppedCluster({ hasRecords: false })
  site.unmount(2)
  await site.boot(1, 2)
  await site.untilInSync([1, 2])
  await site.run(site.server(1).shutDown())
  await site.world.pass(2_000)
  assert.deepEqual([site.leader(), site.server(2).broker!.replicas.lostLogs], [2, 0])
})

test('a single replica leads without its volume', async () => {
  const site = await stoppedCluster({ replicas: [1] })
  site.unmount(1)
  await site.boot(1)
  assert.deepEqual([site.leader(), await site.read()], [1, []])
})

test('under a controller that holds no survey, the empty replica leads at once', async () => {
  const site = await stoppedCluster()
  site.unmount(1)
  await site.boot(4)
  const path = '/brokers/ids/4'
  const registration = JSON.parse(String((await site.run(site.zookeeper.getData(path))).data))
  await site.run(site.zookeeper.setData(path, JSON.stringify({ ...registration, features: {} })))
  await site.boot(1)
  assert.equal(site.server(1).broker!.replicas.partition('t', 0)!.isLeader, true)
})

test('a reassignment to the empty replica alone waits, instead of deleting the other copies', async () => {
  const site = await stoppedCluster()
  site.unmount(1)
  await site.boot(1, 2, 3)
  await site.run(site.admin.alterPartitionReassignments([{ ...firstPartition, replicas: [1] }]))
  await site.world.pass(5_000)
  assert.equal(site.leader(), -1)
  await site.electUncleanly()
  assert.deepEqual(await site.read(), records)
})

test('a reassignment cannot be cancelled while the added replica has the only copy', async () => {
  const site = await scene(4)
  const { world, server, admin, run } = site
  await site.create([1, 2])
  await site.write({ a: '1', b: '2' })
  // Broker 4 never catches up, so the reassignment goes on.
  world.partition([server(4).host], [server(1).host], false)
  await run(admin.alterPartitionReassignments([{ ...firstPartition, replicas: [3, 4] }]))
  await site.untilInSync([1, 2, 3])
  for (const id of [4, 3, 2, 1]) await site.kill(id)
  world.network.heal()
  for (const id of [1, 2]) server(id).machine.disk.replace('/kafka')
  await site.boot(1, 2, 3)
  const cancel = admin.alterPartitionReassignments([{ ...firstPartition, replicas: null }])
  await assert.rejects(run(cancel), /3.* would delete what may be the only copy/)
  await run(admin.electLeaders([firstPartition], { isUnclean: true }))
  assert.deepEqual(await site.read(), records)
})
