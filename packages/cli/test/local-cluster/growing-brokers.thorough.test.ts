// `npm start` with more brokers than the time before.
import { test } from 'node:test'
import { Admin, Cluster } from '@vivarium/kafka-client'
import { RunningCluster } from '../running-cluster.ts'

test('committed offsets and schemas get three replicas when a cluster grows from one broker to three', async () => {
  const flags = ['--servers', '1', '--no-monitor', '--no-dashboard']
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
