import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import { startCluster } from '@vivarium/testing'
import { runCommand } from './run-command.ts'

test('tools serve the partitions that have a leader, and name the others', async () => {
  await using servers = await startCluster({
    brokers: 2,
    brokerSettings: { 'offsets.topic.replication.factor': 2 },
  })
  await servers.createTopic('t', { partitions: 2, replicationFactor: 1 })
  await using cluster = new Cluster({ bootstrapServers: servers.bootstrapServers })
  const partitions = [0, 1].map(partition => ({ topic: 't', partition }))
  await new Producer(cluster).send(partitions.map(one => ({ ...one, value: `in ${one.partition}` })))
  await new Admin(cluster).alterConsumerGroupOffsets(
    'g',
    partitions.map(one => ({ ...one, offset: 0 })),
  )
  const { address } = servers.broker(cluster.leaderOf('t', 1)!)
  await servers.broker(cluster.leaderOf('t', 0)!).stop()

  const kafka = (name: string, line: string) =>
    runCommand(`kafka-${name}`, ['--bootstrap-server', address, ...line.split(' ')])
  const [alone, member, last, offsets, group] = await Promise.all([
    kafka('console-consumer', '--topic t --from-beginning --max-messages 1'),
    kafka('console-consumer', '--topic t --from-beginning --max-messages 1 --group new'),
    kafka('console-consumer', '--topic t --last 5'),
    kafka('get-offsets', '--topic t'),
    kafka('consumer-groups', '--describe --group g --timeout 60000'),
  ])
  for (const { stdout } of [alone, member, last]) assert.equal(stdout, 'in 1\n')
  assert.equal(offsets.stdout, 't:1:1\n')
  assert.match(group.stdout, /^g +t +1 +0 +1 +1 /m)
  for (const { exitCode, stdout, stderr } of [last, offsets, group]) {
    assert.equal(exitCode, 1)
    assert.match(stdout + stderr, /no leader is available for t-0\./)
  }
})
