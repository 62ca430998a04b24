import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import { nodeClock } from '@vivarium/platform/node'
import { startCluster } from '@vivarium/testing'
import { GroupScraper } from '../src/collect/kafka/group-scraper.ts'

test('the lag of 5,000 groups is sampled', async t => {
  await using servers = await startCluster()
  await using cluster = new Cluster({ bootstrapServers: servers.bootstrapServers })
  await using producer = new Producer(cluster)
  const admin = new Admin(cluster)
  const partitions = Array.from({ length: 10 }, (_, partition) => ({ topic: 'orders', partition }))
  await admin.createTopics([{ name: 'orders', partitions: partitions.length }])
  const offsets = partitions.map(partition => ({ ...partition, offset: 0 }))
  await Promise.all(
    Array.from({ length: 5_000 }, (_, id) => admin.alterConsumerGroupOffsets(`group-${id}`, offsets)),
  )
  const scraper = new GroupScraper('c', cluster, nodeClock)
  for (const lag of [10, 20]) {
    await producer.send(partitions.map(partition => ({ ...partition, value: 'x' })))
    const startMs = performance.now()
    const lags = new Map<string, number>()
    // On a slow machine, a scrape leaves the last groups to the next one.
    while (lags.size < 5_000)
      for (const record of (await scraper.scrape()).groups) lags.set(record.group, record.lag)
    t.diagnostic(`all groups in ${Math.round(performance.now() - startMs)} ms`)
    assert.deepEqual(new Set(lags.values()), new Set([lag]))
  }
})
