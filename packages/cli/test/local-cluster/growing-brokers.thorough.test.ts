// `npm start` with more brokers than the time before.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, Cluster } from '@vivarium/kafka-client'
import { RunningCluster } from '../running-cluster.ts'

const flags = ['--servers', '1', '--no-monitor', '--no-dashboard']

test('at the first start, the internal topics wait for all three brokers', async () => {
  await using running = await RunningCluster.start(...flags, '--brokers', '3')
  await using cluster = new Cluster({ bootstrapServers: running.bootstrapServers })
  const entries = await new Admin(cluster).describeConfigs({ type: 'broker', name: '0' })
  const factor = entries.find(({ name }) => name === 'offsets.topic.replication.factor')!
  assert.deepEqual([factor.value, factor.source], ['3', 'STATIC_BROKER_CONFIG'])
})

test('committed offsets and schemas get three replicas when a cluster grows from one broker to three', async () => {
  // The registry's group makes the brokers create `__consumer_offsets`.
  const topics = ['__consumer_offsets', '_schemas']
  await using small = await RunningCluster.start(...flags, '--brokers', '1')
  await untilReplicated(small, topics, 1)
  await small.stop()
  await using grown = await RunningCluster.startOn(small.folder, ...flags, '--brokers', '3')
  await untilReplicated(grown, topics, 3)
})

async function untilReplicated(running: RunningCluster, topics: string[], count: number): Promise<void> {
  await using cluster = new Cluster({ bootstrapServers: running.bootstrapServers })
  await running.until(`${topics.join(' and ')} have ${count} in-sync replicas`, async () => {
    const all = await new Admin(cluster).describeTopics()
    return topics.every(topic =>
      all.find(({ name }) => name === topic)?.partitions.every(({ isr }) => isr.length === count),
    )
  })
}
