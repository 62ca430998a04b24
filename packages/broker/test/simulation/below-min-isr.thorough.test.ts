// Broker 1 is the last in-sync replica, and broker 2, which is down, stays eligible to lead.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { deleteRecords, errorCode } from '@vivarium/kafka-protocol'
import { surveyGraceMs } from '../../src/controller/replica-survey.ts'
import { type Scene, scene } from './deletion/scene.ts'

async function cluster({ configs = {}, settings = {} }): Promise<Scene> {
  const site = await scene(4, settings)
  await site.create([1, 2, 3], configs)
  await site.write({ a: '1' })
  await site.kill(3)
  await site.kill(2)
  return site
}

const ofTopic = { configs: { 'min.insync.replicas': '2' } }
const ofBrokers = { settings: { 'min.insync.replicas': 2 } }

async function deleteBefore(site: Scene, offset: number): Promise<number> {
  const request = { topics: [{ name: 't', partitions: [{ partitionIndex: 0, offset }] }], timeoutMs: 1_000 }
  const { topics } = await site.run(site.cluster.broker(1, deleteRecords, request))
  return topics[0]!.partitions[0]!.errorCode
}

test('a deletion of records is confirmed only once no replica that may lead has them', async () => {
  const site = await cluster(ofTopic)
  assert.equal(await deleteBefore(site, 0), errorCode.NONE)
  assert.equal(await deleteBefore(site, 1), errorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND)
  assert.equal(site.logOn(1).logStartOffset, 1, 'the leader frees its disk all the same')
  await site.boot(3)
  assert.equal(await deleteBefore(site, 1), errorCode.NONE)
})

const minimums = {
  "the topic's": { start: ofTopic, resource: { type: 'topic', name: 't' } },
  "the brokers'": { start: ofBrokers, resource: { type: 'broker', name: '' } },
} as const

for (const [whose, { start, resource }] of Object.entries(minimums))
  test(`a replica is no longer eligible once ${whose} min.insync.replicas has been lowered`, async () => {
    const site = await cluster(start)
    const setMinimum = (value: string) =>
      site.run(site.admin.alterConfigs(resource, { 'min.insync.replicas': value }))
    await setMinimum('1')
    await site.write({ b: '2' })
    await setMinimum('2')
    await site.kill(1)
    await site.boot(2, 3)
    await site.world.pass(surveyGraceMs)
    assert.equal(site.state()!.leader, -1)
    await site.boot(1)
    await site.untilInSync([1, 2, 3])
    assert.deepEqual(await site.read(), ['a=1', 'b=2'])
  })

test('no stale replica is elected once the brokers have turned unclean elections off', async () => {
  const site = await cluster({ settings: { 'unclean.leader.election.enable': 'true' } })
  await site.write({ b: '2' })
  const brokers = { type: 'broker', name: '' } as const
  await site.run(site.admin.alterConfigs(brokers, { 'unclean.leader.election.enable': 'false' }))
  await site.kill(1)
  await site.boot(2)
  assert.equal(site.state()!.leader, -1)
})

test('a replica stays eligible when another setting changes', async () => {
  const site = await cluster(ofTopic)
  await site.run(site.admin.alterConfigs({ type: 'topic', name: 't' }, { 'retention.ms': '-1' }))
  await site.kill(1)
  await site.boot(2, 3)
  await site.world.pass(surveyGraceMs)
  assert.deepEqual([site.state()!.leader, await site.read()], [2, ['a=1']])
})

test('a leader commits nothing alone between the news of its topic’s deletion and the end of its role', async () => {
  const site = await scene(3)
  await site.create([1, 2], { 'min.insync.replicas': '2' })
  await site.write({ a: '1' })
  await site.kill(2)
  const { metadata, replicas } = site.server(1).broker!
  const partition = replicas.partition('t', 0)!
  const deleted = site.admin.deleteTopics(['t'])
  await site.world.until('the leader has heard of the deletion', 5_000, () => metadata.topic('t') === null)
  assert.deepEqual([partition.isr, partition.effectiveMinIsr], [[1], 2])
  await site.run(deleted)
})
