import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin } from '@vivarium/kafka-client'
import { until } from '../../packages/test-support/src/until.ts'
import { without } from './peers.ts'
import { fill, megabytes, startSite, vivarium } from './recovery-site.ts'

const keeping = ['vivarium.deleted.topic.retention.ms=86400000']

test(`a deleted topic of ${megabytes} MB is back after all brokers have restarted`, async t => {
  await using site = await startSite([1, 2, 3], 'startOurs', keeping)
  const admin = new Admin(site.cluster)
  await fill(site.cluster, megabytes)
  const offsets = [{ topic: 'big', partition: 2, offset: 7, metadata: '' }]
  await admin.alterConsumerGroupOffsets('g', offsets)
  await admin.deleteTopics(['big'])
  // One of them is the controller.
  for (const broker of site.brokers) {
    await (broker.id === 2 ? broker.stop() : broker.kill())
    await broker.startOurs()
  }
  t.diagnostic((await vivarium('undelete', 'big', ...site.addresses.slice(0, 2))).cost)
  assert.equal(await site.countRecords(), megabytes * 100)
  assert.deepEqual(await admin.listConsumerGroupOffsets('g'), offsets)
})

test('an Apache broker starts beside kept logs, and leaves them alone', {
  skip: without('apache-3.9'),
}, async () => {
  await using site = await startSite([1], 'startOurs', keeping)
  const undelete = (word: string) => vivarium('undelete', word, ...site.addresses.slice(0, 2))
  await fill(site.cluster, 1)
  await new Admin(site.cluster).deleteTopics(['big'])
  await until(async () => (await undelete('list')).state === 'complete', 'the topic is not kept')
  for (const start of ['startApache', 'startOurs'] as const) {
    await site.brokers[0]!.stop()
    await site.brokers[0]![start]()
  }
  await undelete('big')
  assert.equal(await site.countRecords(), 100)
})
