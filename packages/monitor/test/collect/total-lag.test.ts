import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, Cluster } from '@vivarium/kafka-client'
import { nodeClock } from '@vivarium/platform/node'
import { startCluster } from '../../../testing/src/index.ts'
import { GroupScraper } from '../../src/collect/kafka/group-scraper.ts'

test('a sample of the groups is partial while a partition that one of them reads is offline', async t => {
  await using servers = await startCluster()
  await using cluster = new Cluster({ bootstrapServers: servers.bootstrapServers })
  for (const topic of ['orders', 'mails']) {
    await servers.createTopic(topic)
    await new Admin(cluster).alterConsumerGroupOffsets(`${topic}-readers`, [
      { topic, partition: 0, offset: 0 },
    ])
  }
  const scraper = new GroupScraper('here', cluster, nodeClock)
  const sample = async () => {
    const { groups, isPartial } = await scraper.scrape()
    return { groups: groups.map(({ group }) => group).sort(), isPartial }
  }
  const whole = { groups: ['mails-readers', 'orders-readers'], isPartial: false }
  assert.deepEqual(await sample(), whole)

  const leader = cluster.leaderOf('mails', 0)
  const outage = t.mock.method(cluster, 'leaderOf', (topic: string) => (topic === 'orders' ? null : leader))
  assert.deepEqual(await sample(), { groups: ['mails-readers'], isPartial: true })
  outage.mock.restore()
  assert.deepEqual(await sample(), whole)
})

test('the sample of a stream application has the late records that its tasks have committed', async () => {
  await using servers = await startCluster()
  await using cluster = new Cluster({ bootstrapServers: servers.bootstrapServers })
  await servers.createTopic('hits')
  const ts = Date.now()
  const metadata = JSON.stringify({ 'late:hourly:records': 3, 'late:hourly:by': 9_000, 'late:hourly:at': ts })
  await new Admin(cluster).alterConsumerGroupOffsets('logs', [
    { topic: 'hits', partition: 0, offset: 0, metadata },
  ])
  const { groups } = await new GroupScraper('here', cluster, nodeClock).scrape()
  assert.deepEqual(groups[0]!.late, [{ step: 'hourly', records: 3, maxLateMs: 9_000, ts }])
})
