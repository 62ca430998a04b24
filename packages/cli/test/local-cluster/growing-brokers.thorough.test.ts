// `npm start` with another number of brokers than the time before.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, Cluster } from '@vivarium/kafka-client'
import { chosenSize } from '../../src/commands/up/size.ts'
import { runCommand } from '../run-command.ts'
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

test('a cluster keeps its size, shrinks only after a drain, and can grow again', async () => {
  const topics = ['__consumer_offsets']
  const sizeOf = async ({ bootstrapServers }: RunningCluster) => {
    await using cluster = new Cluster({ bootstrapServers })
    await cluster.refresh([])
    return cluster.brokers.size
  }
  await using two = await RunningCluster.start(...flags, '--brokers', '2')
  await untilReplicated(two, topics, 2)
  const drain = ['1', '--reduce-replicas', '--bootstrap-server', `${two.bootstrapServers}`]
  assert.throws(
    () => chosenSize(two.folder, { servers: null, brokers: 1 }),
    /broker-1 would be left out.*drain 1 --reduce-replicas/,
  )
  assert.deepEqual(chosenSize(two.folder, { servers: null, brokers: null }), { servers: 1, brokers: 2 })
  assert.equal((await runCommand('drain', drain)).exitCode, 0)
  await two.stop()

  await using one = await RunningCluster.startOn(two.folder, ...flags, '--brokers', '1')
  await one.stop()
  await using again = await RunningCluster.startOn(two.folder, ...flags)
  assert.equal(await sizeOf(again), 1)
  await again.stop()
  await using grown = await RunningCluster.startOn(two.folder, ...flags, '--brokers', '2')
  await untilReplicated(grown, topics, 2)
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
