// A committed offset belongs to one topic, even if its coordinator has missed that topic's deletion.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, TransactionalProducer } from '@vivarium/kafka-client'
import { commitRestored } from '@vivarium/kafka-client/internal'
import { decodeRecords, offsetFetch, ZERO_UUID } from '@vivarium/kafka-protocol'
import { readAll } from '../replicas.ts'
import { firstPartition, scene } from './scene.ts'

const at = (offset: number) => [{ ...firstPartition, offset, metadata: '' }]

/** The coordinator of group `g` is neither the controller nor a replica of `t`, in which the group is at offset 1. */
async function sceneWithOffset(settings: Record<string, number> = {}) {
  const site = await scene(3, settings)
  const controller = site.controller()!.id
  const replicas = [1, 2, 3].filter(id => id !== controller)
  await site.run(
    site.admin.createTopics([{ name: '__consumer_offsets', partitions: 1, replicas: [replicas] }]),
  )
  await site.create([controller])
  await site.write({ a: '1', b: '2' })
  const commit = (offset: number) => site.run(site.admin.alterConsumerGroupOffsets('g', at(offset)))
  await commit(1)
  return {
    ...site,
    commit,
    coordinator: site.server(replicas[0]!),
    createAgain: () => site.create([controller]),
    committed: () => site.run(site.admin.listConsumerGroupOffsets('g')),
    async committedInFirstPartition() {
      const request = { groupId: 'g', topics: [{ name: 't', partitionIndexes: [0] }] }
      const asked = site.cluster.broker(replicas[1]!, offsetFetch, request, { versions: [5, 5] })
      return (await site.run(asked)).topics[0]!.partitions[0]!.committedOffset
    },
    async openTransaction(offset: number) {
      const producer = new TransactionalProducer(site.connect(), { transactionalId: 'worker' })
      await site.run(producer.sendOffsets(at(offset), { groupId: 'g' }))
      return producer
    },
  }
}

const withoutUndelete = { 'vivarium.deleted.topic.retention.ms': 0 }

for (const fault of ['crashes', 'freezes'])
  test(`a recreated topic inherits no offset if the coordinator ${fault} just before the deletion`, async () => {
    const site = await sceneWithOffset(withoutUndelete)
    if (fault === 'crashes') site.coordinator.kill()
    else site.coordinator.machine.freeze()
    await site.run(site.zookeeper.create('/admin/delete_topics/t', null))
    await site.world.pass(5_000)
    await site.createAgain()
    assert.deepEqual(await site.committed(), [])
    assert.equal(await site.committedInFirstPartition(), -1)
    await site.commit(0)
    assert.deepEqual(await site.committed(), at(0))
  })

test('a recreated topic inherits no offset from a transaction that was open during the deletion', async () => {
  const site = await sceneWithOffset(withoutUndelete)
  const producer = await site.openTransaction(2)
  await site.delete()
  await site.createAgain()
  await site.run(producer.commit())
  await site.world.pass(500)
  assert.deepEqual(await site.committed(), [])
  await site.kill(site.coordinator.id)
  assert.deepEqual(await site.committed(), [], 'the next coordinator agrees')
})

for (const [outcome, offset] of [
  ['commit', 2],
  ['abort', 1],
] as const)
  test(`a transaction that is open during a deletion and an undelete can still ${outcome} its offset`, async () => {
    const site = await sceneWithOffset()
    const producer = await site.openTransaction(2)
    await site.delete()
    await site.undelete()
    await site.run(producer[outcome]())
    await site.world.pass(500)
    assert.deepEqual(await site.committed(), at(offset))
  })

test('an undelete restores the offset of a transaction that ended after the deletion, although a namesake has replaced it', async () => {
  const site = await sceneWithOffset()
  const producer = await site.openTransaction(2)
  await site.delete()
  await site.run(producer.commit())
  await site.createAgain()
  await site.commit(0)
  await site.undelete()
  assert.deepEqual(await site.committed(), at(2))
})

test('an undelete keeps its offsets, although an earlier topic of that name is being undeleted too', async () => {
  const site = await sceneWithOffset()
  await site.delete()
  await site.createAgain()
  await site.write({ c: '3', d: '4' })
  await site.commit(2)
  await site.delete()
  const [earlier, later] = (await site.kept()).map(({ topicId }) => topicId) as [string, string]
  const restore = (topicId: string, offset: number) =>
    commitRestored(site.cluster, { groupId: 'g', topic: 't', topicId, offsets: at(offset) })
  await site.run(restore(later, 2))
  await site.run(assert.rejects(restore(earlier, 1), /TOPIC_ALREADY_EXISTS/))

  // The first undelete is interrupted here, and the second one gets its turn.
  await site.undelete(earlier)
  assert.deepEqual(await site.committed(), at(1))
})

test('an undelete restores an offset although a commit raced with the deletion, and its coordinator crashed before saving', async () => {
  const site = await sceneWithOffset()
  const { coordinator, world } = site
  coordinator.broker!.keptTopics.store.keepOffsets = () => new Promise(() => {})
  const follower = site.brokers.find(({ id }) => id !== coordinator.id && id !== site.controller()!.id)!
  world.partition([coordinator.host], [follower.host], true)
  const racing = site.admin.alterConsumerGroupOffsets('g', at(1)).catch(() => {})
  await world.pass(50)
  await site.run(new Admin(site.connect()).deleteTopics(['t']))
  await world.pass(50)
  world.network.heal()
  await world.pass(500)
  await site.kill(coordinator.id)
  await site.boot(coordinator.id)
  await site.run(racing)
  await site.undelete()
  assert.deepEqual(await site.committed(), at(1))
})

test('the restore of a backup replaces an offset that the group has committed in the target topic', async () => {
  const site = await sceneWithOffset()
  const { topicId } = site.controller()!.metadata.topic('t')!
  await site.run(commitRestored(site.cluster, { groupId: 'g', topic: 't', topicId, offsets: at(2) }))
  assert.deepEqual(await site.committed(), at(2))
})

test('an offset without a topic id applies to its topic, and is deleted with it', async () => {
  const site = await sceneWithOffset(withoutUndelete)
  const offset = { ...at(2)[0]!, leaderEpoch: -1, topicId: ZERO_UUID, isRestored: true }
  await site.run(site.coordinator.broker!.groups.commit('g', [offset]))
  await site.kill(site.coordinator.id)
  assert.deepEqual(await site.committed(), at(2))
  await site.delete()
  await site.createAgain()
  assert.deepEqual(await site.committed(), [])
})

test('a commit that fits into a batch only without the topic ids is still stored', async () => {
  const site = await sceneWithOffset()
  await site.run(site.admin.createPartitions('t', 10))
  // Ten offsets take about 490 bytes without their ids, and 740 bytes with them.
  const resource = { type: 'topic', name: '__consumer_offsets' } as const
  await site.run(site.admin.alterConfigs(resource, { 'max.message.bytes': '600' }))
  await site.world.pass(1_000)
  const offsets = Array.from({ length: 10 }, (_, partition) => ({ ...at(0)[0]!, partition }))
  await site.run(site.admin.alterConsumerGroupOffsets('g', offsets))
  await site.kill(site.coordinator.id)
  assert.deepEqual(await site.committed(), offsets)
})

test('an offset is stored in version 3, which every release of Apache Kafka since 2.1 reads', async () => {
  const { run, brokers, coordinator } = await sceneWithOffset()
  const { log } = coordinator.broker!.replicas.partition('__consumer_offsets', 0)!
  const [record] = decodeRecords(await run(readAll(brokers, log, 0)))
  assert.equal(record!.value!.readInt16BE(0), 3)
})

test('an undeleted topic keeps an offset whose tombstone was never committed, whichever replica leads later', async () => {
  const site = await sceneWithOffset({ 'replica.lag.time.max.ms': 30_000 })
  const { coordinator } = site
  const follower = site.brokers.find(({ id }) => id !== coordinator.id && id !== site.controller()!.id)!
  site.world.partition([coordinator.host], [follower.host], false)
  await site.delete()
  await site.kill(coordinator.id)
  site.world.network.heal()
  await site.kill(follower.id)
  await site.boot(follower.id)
  await site.undelete()
  await site.boot(coordinator.id)
  assert.deepEqual(await site.committed(), at(1))
})
