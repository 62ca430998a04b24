// However much users store, no request of a broker may exceed ZooKeeper's limit and be retried forever.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createAcls, errorCode } from '@vivarium/kafka-protocol'
import { type Scene, scene, sweepMs } from './scene.ts'

function assertNeverDisconnected({ brokers }: Scene): void {
  for (const { broker } of brokers) assert.equal(broker!.metrics.zookeeperDisconnects, 0)
}

test('when the time to undelete a topic ends, removing the saved offsets of its 15,000 groups stays within jute.maxbuffer', async () => {
  const site = await scene(2, { 'vivarium.deleted.topic.retention.ms': 20_000 })
  await site.create([1, 2])
  const { topicId } = site.logOn(1)
  await site.delete()
  const { store } = site.server(1).broker!.keptTopics
  const offsets = [{ partition: 0, offset: 1, metadata: '' }]
  const save = (_: unknown, index: number) =>
    store.keepOffsets(topicId!, { version: 1, groupId: `g${index}`, offsets })
  await site.run(Promise.all(Array.from({ length: 15_000 }, save)))
  const path = `/admin/kept_topics/${topicId}`
  assert.equal((await site.run(site.zookeeper.exists(path)))?.numChildren, 15_000)
  await site.world.pass(2 * sweepMs)
  assert.equal(await site.run(site.zookeeper.exists(path)), null)
  assertNeverDisconnected(site)
})

test('an undelete restores all committed offsets of a group that has more than 1 MB of them', async () => {
  const site = await scene(2, { 'offset.metadata.max.bytes': 32_000 })
  await site.run(site.admin.createTopics([{ name: 't', partitions: 36, replicationFactor: 1 }]))
  const offsets = Array.from({ length: 36 }, (_, partition) => ({
    topic: 't',
    partition,
    offset: 0,
    metadata: 'x'.repeat(32_000),
  }))
  for (const offset of offsets) await site.run(site.admin.alterConsumerGroupOffsets('g', [offset]))
  await site.delete()
  assert.equal((await site.undelete()).groups.length, 1)
  const restored = await site.run(site.admin.listConsumerGroupOffsets('g'))
  assert.deepEqual(
    restored.map(({ metadata }) => metadata?.length),
    offsets.map(() => 32_000),
  )
  assertNeverDisconnected(site)
})

test('an ACL is refused if it would make its resource’s znode too large', async () => {
  const site = await scene(1, {
    'authorizer.class.name': 'kafka.security.authorizer.AclAuthorizer',
    'super.users': 'User:ANONYMOUS',
  })
  const allowReading = {
    resourceType: 2,
    resourceName: 't',
    resourcePatternType: 3,
    host: '*',
    operation: 3,
    permissionType: 3,
  }
  const creations = Array.from({ length: 32 }, (_, index) => ({
    ...allowReading,
    principal: `User:${index}`.padEnd(32_000, 'x'),
  }))
  const { results } = await site.run(site.cluster.any(createAcls, { creations }))
  assert.equal(results.at(-2)!.errorCode, errorCode.NONE)
  assert.match(results.at(-1)!.errorMessage!, /ACLs of this resource takes \d+ bytes/)
  assertNeverDisconnected(site)
})

test('a request that is too large because of its paths fails instead of being retried', async () => {
  const site = await scene(1)
  const { zookeeper } = site.server(1).broker!
  await assert.rejects(site.run(zookeeper.read(`/${'x'.repeat(2_000_000)}`)), /use a shorter name/)
  assertNeverDisconnected(site)
  const deletions = Array.from(
    { length: 1_100 },
    () => ({ op: 'delete', path: `/${'x'.repeat(1_000)}` }) as const,
  )
  await assert.rejects(site.run(zookeeper.multi(deletions)), /raise jute.maxbuffer/)
})

test('an invalid znode of a kept topic is reported, and does not hide the other kept topics', async () => {
  const site = await scene(1)
  await site.create([1])
  await site.delete()
  await site.run(site.zookeeper.create('/admin/kept_topics/invalid', '{"version":1}'))
  assert.equal((await site.kept()).length, 1)
  assert.match(site.server(1).log, /Ignoring an invalid znode: .*kept_topics\/invalid/)
})
