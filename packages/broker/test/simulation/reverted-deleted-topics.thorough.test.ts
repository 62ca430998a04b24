// A topic is deleted and undeleted while its last in-sync replica has an older snapshot of its volume.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Producer } from '@vivarium/kafka-client'
import { undelete } from '@vivarium/kafka-client/internal'
import { healNetwork } from '../../../test-support/src/simulation/faults.ts'
import { firstPartition, scene } from './deletion/scene.ts'

const records = ['a=1', 'b=2']

/** A cluster whose partition `t-0` has its first record, as has the snapshot of broker 1. */
async function clusterWith(replicas = [1, 2, 3], settings = {}) {
  const site = await scene(3, settings)
  await site.create(replicas)
  await site.write({ a: '1' })
  const snapshot = () => site.server(1).machine.disk.snapshot('/kafka')
  const stop = async (...ids: number[]) => {
    for (const id of ids) await site.run(site.server(id).shutDown())
  }
  return {
    ...site,
    stop,
    snapshot,
    revert: snapshot(),
    leader: () => site.state()!.leader,
    /** Does not wait for the deletion, which needs all replicas. */
    requestDeletion: () => site.run(site.zookeeper.create('/admin/delete_topics/t')),
    async restart(id: number) {
      await stop(id)
      await site.boot(id)
    },
    async electUncleanly() {
      await site.run(site.admin.electLeaders([firstPartition], { isUnclean: true }))
      await site.untilInSync(replicas)
    },
  }
}

type Site = Awaited<ReturnType<typeof clusterWith>>

/** Makes broker 1 the last in-sync replica, and starts it with its snapshot. */
async function returnWithSnapshot(site: Site) {
  await site.stop(3, 2, 1)
  site.revert()
  await site.boot(1)
  await site.boot(2, 3)
}

async function deleteOffline(site: Site) {
  await returnWithSnapshot(site)
  await site.delete()
}

const stories: Record<string, (site: Site) => Promise<void>> = {
  'its offline partition is deleted': deleteOffline,
  'it restarts after the deletion': async site => {
    await deleteOffline(site)
    await site.restart(1)
    await site.kill(1)
    await site.boot(1)
  },
  'the name is reused after the deletion': async site => {
    await deleteOffline(site)
    await site.create([1, 2, 3])
    await site.restart(1)
  },
  'the deletion has waited for it': async site => {
    await site.stop(3, 2, 1)
    await site.boot(2, 3)
    await site.requestDeletion()
    site.revert()
    await site.boot(1)
    await site.restart(1)
  },
}

for (const [story, tell] of Object.entries(stories))
  test(`a snapshot does not lead after an undelete if ${story}`, async () => {
    const site = await clusterWith()
    await site.write({ b: '2' })
    await tell(site)
    const { notices } = await site.undelete()
    await site.world.pass(2_000)
    assert.equal(site.leader(), -1)
    assert.match(notices.join(), /older snapshot.*: 0\./)
    await site.restart(1)
    assert.equal(site.leader(), -1)
    assert.match(site.server(1).broker!.problems().join(), /older snapshot/)
    await site.electUncleanly()
    assert.deepEqual(await site.read(), records)

    await site.stop(3, 2, 1)
    await site.boot(1)
    assert.equal(site.leader(), 1, 'the broker is trusted again')
  })

test('the newest volume brings back all records after the undelete', async () => {
  const site = await clusterWith()
  await site.stop(3, 2)
  await site.write({ b: '2' })
  await site.stop(1)
  const mountNewest = site.snapshot()
  site.revert()
  await site.boot(1)
  await site.boot(2, 3)
  await site.delete()
  await site.stop(1)
  mountNewest()
  await site.boot(1)
  await site.undelete()
  await site.untilInSync([1, 2, 3])
  assert.deepEqual(await site.read(), records)
})

test('an undeleted snapshot leads by itself if no replica has more', async () => {
  const site = await clusterWith()
  await site.stop(3, 2, 1)
  await site.boot(2, 3)
  await site.requestDeletion()
  site.revert()
  await site.boot(1)
  await site.undelete()
  await site.untilInSync([1, 2, 3])
  assert.deepEqual(await site.read(), ['a=1'])
})

test('a single replica is undeleted from its snapshot', async () => {
  const site = await clusterWith([1])
  await site.delete()
  await returnWithSnapshot(site)
  await site.undelete()
  assert.deepEqual(await site.read(), ['a=1'])
})

test('an undelete prefers the other in-sync replicas, and the snapshot is trusted once it follows', async () => {
  const site = await clusterWith([2, 1, 3])
  await site.delete()
  await returnWithSnapshot(site)
  assert.deepEqual((await site.undelete()).notices, [])
  await site.untilInSync([1, 2, 3])
  await site.stop(3, 2)
  await site.world.pass(2_000)
  assert.equal(site.leader(), 1)
})

test('a former snapshot that has caught up is undeleted like any other replica', async () => {
  const site = await clusterWith()
  await site.write({ b: '2' })
  await returnWithSnapshot(site)
  await site.electUncleanly()
  await site.stop(3, 2, 1)
  await site.boot(1)
  await site.requestDeletion()
  await site.boot(2, 3)
  await site.restart(1)
  await site.stop(3)
  assert.deepEqual((await site.undelete()).notices, [])
  assert.deepEqual([site.leader(), await site.read()], [1, records])
})

/** Deletes the topic while only broker 1 has its last record, and undeletes it until that broker is elected. */
async function undeleteLongestLog(minIsr: number) {
  const settings = { 'min.insync.replicas': minIsr, 'vivarium.fast.failover.enable': 'false' }
  const site = await clusterWith([1, 2, 3], settings)
  // The followers must hear of the deletion while they are cut off from broker 1.
  while (site.server(1).broker!.metadata.controllerId === 1) {
    await site.run(site.zookeeper.delete('/controller'))
    await site.world.pass(500)
  }
  await site.write({ b: '2' })
  const [leader, ...followers] = site.brokers.map(({ host }) => host)
  site.world.partition([leader!], followers, false)
  const producer = new Producer(site.connect(), { acks: 1, isIdempotent: false })
  await site.run(producer.send([{ ...firstPartition, key: 'c', value: '3' }]))
  await site.requestDeletion()
  await site.kill(1)
  healNetwork(site.world)
  await site.boot(1)
  const [kept] = await site.kept()
  assert.deepEqual(kept!.partitions[0]!.isr, [1])
  const undeleting = undelete(site.cluster, kept!)
  await site.world.until('broker 1 is elected', 60_000, () => site.state()?.leader === 1)
  return { ...site, undeleting }
}

test('a shorter in-sync replica takes over if the longest log of an undelete is reverted at once', async () => {
  const site = await undeleteLongestLog(2)
  site.server(1).kill()
  site.revert()
  await site.boot(1)
  await site.untilInSync([1, 2, 3])
  await site.run(site.undeleting)
  // The last record was never committed, so it survives only if a follower has fetched it in time.
  const committed = (await site.read()).filter(record => record !== 'c=3')
  assert.deepEqual(committed, records)
})

test('the longest log of an undelete keeps its last record through a mere restart', async () => {
  const site = await undeleteLongestLog(1)
  await site.kill(1)
  await site.boot(1)
  await site.untilInSync([1, 2, 3])
  await site.run(site.undeleting)
  assert.deepEqual(await site.read(), [...records, 'c=3'])
})
