// The broker that stopped last, and so is the only in-sync replica, starts with an older snapshot of its volume.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { halfStepIntervalMs } from '../../src/replication/generations.ts'
import { firstPartition, scene } from './deletion/scene.ts'

const records = ['a=1', 'b=2']

/** A cluster whose partition `t-0` has its first record. */
async function clusterWith(replicas = [1, 2, 3], minIsr = 1) {
  const site = await scene(3, { 'min.insync.replicas': minIsr })
  await site.create(replicas)
  await site.write({ a: '1' })
  const stop = async (...ids: number[]) => {
    for (const id of ids) await site.run(site.server(id).shutDown())
  }
  return {
    ...site,
    stop,
    leader: () => site.state()!.leader,
    snapshot: (id: number) => site.server(id).machine.disk.snapshot('/kafka'),
    async electUncleanly() {
      await site.run(site.admin.electLeaders([firstPartition], { isUnclean: true }))
      await site.untilInSync(replicas)
    },
  }
}

/** All brokers are down, and broker 1, which stopped last, lacks the second record. */
async function revertedCluster({ minIsr = 1, wasStopped = false } = {}) {
  const site = await clusterWith([1, 2, 3], minIsr)
  if (wasStopped) await site.stop(1)
  const revert = site.snapshot(1)
  if (wasStopped) await site.boot(1)
  await site.write({ b: '2' })
  await site.stop(3, 2, 1)
  const mountNewest = site.snapshot(1)
  revert()
  return { ...site, mountNewest }
}

for (const wasStopped of [true, false]) {
  const kind = `a snapshot of a ${wasStopped ? 'stopped' : 'running'} broker`

  test(`${kind} does not lead, and an eligible replica takes over`, async () => {
    const site = await revertedCluster({ minIsr: 2, wasStopped })
    await site.boot(1)
    assert.equal(site.leader(), -1)
    await site.boot(2, 3)
    await site.untilInSync([1, 2, 3])
    assert.deepEqual(await site.read(), records)
  })

  test(`${kind} does not lead while another replica has more, even after restarts`, async () => {
    const site = await revertedCluster({ wasStopped })
    await site.boot(1)
    await site.boot(2, 3)
    await site.stop(1)
    await site.boot(1)
    assert.equal(site.leader(), -1)
    assert.match(site.server(1).broker!.problems().join(), /older snapshot.*mount the newest.*unclean/)
    await site.electUncleanly()
    assert.deepEqual(await site.read(), records)
    assert.deepEqual(site.server(1).broker!.problems(), [])

    await site.stop(3, 2, 1)
    await site.boot(1)
    assert.equal(site.leader(), 1, 'the broker is trusted again')
  })
}

test('the broker leads again once it has its newest volume', async () => {
  const site = await revertedCluster()
  await site.boot(1)
  await site.stop(1)
  site.mountNewest()
  await site.boot(1)
  assert.deepEqual([site.leader(), await site.read()], [1, records])
})

test('an unclean election prefers the replica with the most records', async () => {
  const site = await clusterWith()
  const revert = site.snapshot(1)
  await site.write({ b: '2' })
  await site.stop(2)
  await site.write({ c: '3' })
  await site.stop(3, 1)
  revert()
  await site.boot(1, 2, 3)
  await site.electUncleanly()
  assert.deepEqual(await site.read(), [...records, 'c=3'])
})

test('a snapshot is noticed after a power loss of all brokers, if it is ten minutes old', async () => {
  const site = await clusterWith()
  const revert = site.snapshot(1)
  await site.write({ b: '2' })
  await site.world.pass(2 * halfStepIntervalMs)
  for (const broker of site.brokers) broker.losePower()
  await site.world.pass(5_000)
  revert()
  await site.boot(1)
  await site.boot(2, 3)
  await site.untilInSync([1, 2, 3])
  assert.deepEqual(await site.read(), records)
})

test('a snapshot leads by itself once all replicas are back and none has more', async () => {
  const site = await clusterWith()
  const revert = site.snapshot(1)
  await site.stop(3, 2, 1)
  revert()
  await site.boot(1, 2)
  assert.equal(site.leader(), -1)
  await site.boot(3)
  await site.untilInSync([1, 2, 3])
  assert.deepEqual(await site.read(), ['a=1'])
})

test('a single replica leads with its snapshot, and says so', async () => {
  const site = await clusterWith([1])
  const revert = site.snapshot(1)
  await site.write({ b: '2' })
  await site.stop(1)
  revert()
  await site.boot(1)
  assert.deepEqual(await site.read(), ['a=1'])
  assert.match(site.server(1).log, /leads t-0 with a log from an older snapshot/)
})

test('a cluster that is restored together with its ZooKeeper goes on by itself', async () => {
  const site = await clusterWith()
  const [zookeeper] = site.ensemble.members
  const reverts = [1, 2, 3].map(site.snapshot)
  // ZooKeeper's snapshot is a little later, and has seen a periodic raise.
  await site.world.pass(halfStepIntervalMs)
  reverts.push(zookeeper!.machine.disk.snapshot('/data'))
  await site.write({ b: '2' })
  await site.stop(3, 2, 1)
  zookeeper!.kill()
  for (const revert of reverts) revert()
  zookeeper!.boot()
  await site.boot(1, 2, 3)
  await site.untilInSync([1, 2, 3])
  assert.deepEqual(await site.read(), ['a=1'])
  for (const { log } of site.brokers) assert.doesNotMatch(log, /is older than it was/)
})

const mishaps: Record<string, (site: Awaited<ReturnType<typeof clusterWith>>) => unknown> = {
  'has no generation, as after an upgrade': site => site.server(1).machine.disk.replace('/kafka/.generation'),
  'has an unreadable generation': site => site.server(1).machine.disk.install('/kafka/.generation', '{'),
  'is unknown to ZooKeeper': site => site.run(site.zookeeper.delete('/brokers/generations/1')),
  'has a generation that a crash has kept from ZooKeeper': site => {
    const { disk } = site.server(1).machine
    const mark = JSON.parse(disk.textOf('/kafka/.generation')!)
    disk.install('/kafka/.generation', JSON.stringify({ ...mark, generation: mark.generation + 2 }))
  },
}

for (const [mishap, cause] of Object.entries(mishaps))
  test(`the last in-sync replica leads alone if its directory ${mishap}`, async () => {
    const site = await clusterWith()
    await site.stop(3, 2, 1)
    await cause(site)
    await site.boot(1)
    assert.deepEqual([site.leader(), await site.read()], [1, ['a=1']])
  })

test('a snapshot from before an undelete does not lead with the log that it has kept', async () => {
  const site = await clusterWith()
  await site.delete()
  const revert = site.snapshot(1)
  await site.undelete()
  await site.untilInSync([1, 2, 3])
  await site.write({ b: '2' })
  await site.stop(3, 2, 1)
  revert()
  await site.boot(1)
  await site.boot(2, 3)
  assert.equal(site.leader(), -1)
  await site.electUncleanly()
  assert.deepEqual(await site.read(), records)
})

test('the broker is trusted again once the topic of its offline partition is deleted', async () => {
  const site = await revertedCluster()
  // Broker 1 stays the controller, because a new one would name all partitions again.
  await site.boot(1)
  await site.boot(2, 3)
  await site.delete()
  await site.run(site.admin.createTopics([{ name: 'other', partitions: 1, replicas: [[1, 2, 3]] }]))
  await site.stop(3, 2, 1)
  await site.boot(1)
  assert.equal(site.controller()!.metadata.partition('other', 0)!.leader, 1)
})
