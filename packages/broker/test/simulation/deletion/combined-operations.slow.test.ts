// Drains, deletions, undeletes and purges that overlap, are interrupted, or are repeated.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Producer } from '@vivarium/kafka-client'
import { purge } from '@vivarium/kafka-client/internal'
import { createPartitions, errorCode } from '@vivarium/kafka-protocol'
import { rebalance } from '@vivarium/kafka-protocol/internal'
import { quicklyCompacted, type Scene, scene, sweepMs } from './scene.ts'

async function command({ run, cluster }: Scene, action: string, brokers: number[] = [], throttle = 0) {
  const request = { action, brokers, throttle }
  const answer = await run(cluster.controller(rebalance, request, ({ errorCode }) => [errorCode]))
  assert.equal(answer.errorCode, 0, answer.problem)
  return answer
}

/** Broker 2 is being drained, and its throttled replacement has copied only some of the 30 records. */
async function duringSlowDrain(brokerCount: number) {
  const site = await scene(brokerCount, { 'replica.fetch.max.bytes': 1_000 })
  await site.create([1, 2])
  await site.write(
    Object.fromEntries(Array.from({ length: 30 }, (_, index) => [`secret-${index}`, 'x'.repeat(900)])),
  )
  await command(site, 'start', [2], 500)
  await site.world.pass(3_000)
  assert.deepEqual(site.state()!.replicas.toSorted(), [1, 2, 3])
  return site
}

test('a cancelled drain leaves no partial copy, even on a broker that was down (KAFKA-13972)', async () => {
  const site = await duringSlowDrain(3)
  await site.kill(3)
  await command(site, 'cancel')
  await site.boot(3)
  await site.world.pass(sweepMs)
  assert.deepEqual(site.filesWith(3, 'secret'), [])
  await site.drain(2)
  await site.kill(1)
  assert.equal((await site.read()).length, 30)
})

test('a drain that is cancelled while the original replicas are down loses no record (KAFKA-14424)', async () => {
  const site = await duringSlowDrain(3)
  await site.kill(1)
  await site.kill(2)
  await site.world.until('broker 3 is the controller', 60_000, () => site.controller()?.id === 3)
  await command(site, 'cancel')
  await site.boot(1, 2)
  await site.untilInSync([1, 2])
  assert.equal((await site.read()).length, 30)
})

test('a drain finishes if the broker that receives the replicas dies and is drained as well', async () => {
  const site = await duringSlowDrain(4)
  await site.kill(3)
  await command(site, 'start', [3], 1_000_000)
  await site.untilInSync([1, 4])
  await site.kill(1)
  assert.equal((await site.read()).length, 30)
})

test('an undelete resumes a drain with the throttle that the operator had chosen', async () => {
  const site = await duringSlowDrain(3)
  await site.delete()
  await site.world.until(
    'the drain is over',
    60_000,
    () => site.controller()!.rebalancer.goal.state === 'done',
  )
  await site.undelete()
  assert.equal(site.controller()!.rebalancer.throttle, 500)
})

test('a drained broker that was down while a topic was deleted and recreated does not mix the two topics’ logs (KAFKA-14616)', async () => {
  const site = await scene(3)
  await site.create([3])
  await site.write({ first: 'topic' })
  await site.kill(3)
  await site.delete()
  await site.drain(3)
  await site.world.pass(2_000)
  const { topicId } = (await site.kept())[0]!
  await site.create([1])
  await site.write({ namesake: 'topic' })
  await site.boot(3)
  await site.undrain(3)
  await site.reassign([3])
  assert.deepEqual(await site.read(), ['namesake=topic'])
  await site.delete()
  await site.undelete(topicId)
  await site.run(purge(site.cluster, (await site.kept())[0]!))
  await site.world.pass(sweepMs)
  assert.deepEqual(await site.read(), ['first=topic'])
  assert.deepEqual(site.filesWith(3, 'namesake'), [])
})

test('a leader without an expired-tombstone checkpoint (release 0.1) still detects a follower that has missed a tombstone', async () => {
  const site = await scene(2)
  await site.create([1, 2], quicklyCompacted)
  await site.write({ erased: 'secret', kept: '1' })
  await site.kill(2)
  await site.write({ erased: null })
  await site.world.pass(6_000)
  const checkpoint = site
    .filesWith(1, 't 0')
    .find(path => path.endsWith('expired-tombstone-offset-checkpoint'))
  await site.run(site.server(1).broker!.disk.remove(checkpoint!))
  await site.kill(1)
  await site.boot(1, 2)
  await site.reassign([2])
  assert.deepEqual(await site.read(), ['kept=1'])
})

test('a topic survives repeated deletions during drains of a crashing controller, until it is purged', async () => {
  const site = await scene(4)
  const partitions = 40
  await site.run(site.admin.createTopics([{ name: 't', partitions }]))
  for (let round = 1; round <= 3; round++) {
    const records = Array.from({ length: partitions }, (_, partition) => ({
      topic: 't',
      partition,
      key: 'secret',
      value: `${round}`,
    }))
    await site.run(new Producer(site.connect()).send(records))
    const { id } = site.controller()!
    await command(site, 'start', [id])
    await site.world.pass(500 + 30 * round)
    await site.kill(id)
    await site.delete()
    await site.undelete()
    await site.drain(id)
    await site.boot(id)
    await site.undrain(id)
    assert.equal((await site.read()).length, round * partitions)
    for (const { replicas } of site.controller()!.metadata.partitions()) assert.equal(replicas.length, 2)
  }
  await site.delete()
  await site.run(purge(site.cluster, (await site.kept())[0]!))
  for (const { id } of site.brokers) assert.deepEqual(site.filesWith(id, 'secret'), [])
})

test('partitions that are added while a reassignment starts are not lost', async () => {
  const site = await scene(3)
  const { id, controller, metadata } = site.controller()!
  let accepted = 0
  for (let headStartMs = 0; headStartMs < 5; headStartMs++) {
    const name = `topic-${headStartMs}`
    await site.run(site.admin.createTopics([{ name, partitions: 1, replicas: [[1, 2]] }]))
    const request = { topics: [{ name, count: 2, assignments: null }], timeoutMs: 3_000 }
    const growing = site.cluster.broker(id, createPartitions, request)
    await site.world.pass(headStartMs)
    await site.run(controller.reassign(name, 0, [1, 3]))
    const code = (await site.run(growing)).results[0]!.errorCode
    if (code === errorCode.REASSIGNMENT_IN_PROGRESS || code === errorCode.INVALID_UPDATE_VERSION) continue
    accepted++
    await site.world.pass(2_000)
    assert.equal(metadata.topic(name)!.partitions.size, 2)
    assert.deepEqual(metadata.partition(name, 0)!.replicas, [1, 3])
  }
  assert.ok(accepted > 0)
})
