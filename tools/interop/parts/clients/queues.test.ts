// The Kafka client's queues on a broker of Apache Kafka, which calls them share groups.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, Cluster } from '@vivarium/kafka-client'
import { runCommand } from '../../../../packages/cli/test/run-command.ts'
import { queueOf, testQueues } from '../../../../packages/kafka-client/test/queue-scenarios.ts'
import { until } from '../../brokers.ts'
import { LoneBroker } from '../../lone-broker.ts'
import { without } from '../../peers.ts'

test('programs share the jobs of a queue on a broker of Apache', { skip: without('apache-4.4') }, async t => {
  await using broker = await LoneBroker.start('apache-4.4', [
    'share.coordinator.state.topic.replication.factor=1',
    'share.coordinator.state.topic.min.isr=1',
    'share.coordinator.state.topic.num.partitions=1',
  ])
  await testQueues(t, broker.address)
  await t.test('vivarium queues says what these brokers cannot tell or do', async () => {
    await using cluster = new Cluster({ bootstrapServers: broker.address })
    await using queue = await queueOf(cluster, 'sorters', ['bad', 'a', 'b'])
    void queue.eachJob(({ offset }) => assert.notEqual(offset, 0), { retryBackoffMs: 20_000 })
    await until(
      async () => (await new Admin(cluster).listShareGroupOffsets('sorters').catch(() => []))[0]?.lag === 1,
      () => 'the good jobs are not done',
    )
    await queue.close()
    const noticeOf = async (line: string) => {
      const argv = [...line.split(' '), '--bootstrap-server', broker.address]
      return (await runCommand('queues', argv, '', { isShortName: true })).stderr
    }
    assert.match(await noticeOf('failing sorters'), /Apache’s brokers tell only the start offset/)
    assert.match(await noticeOf('drop-job sorters --job sorters-0@0'), /cannot skip a single job/)
    assert.match(
      await noticeOf('reset sorters --to start --dry-run'),
      /drop 0 unfinished jobs, and repeat 2 finished/,
    )
  })
})
