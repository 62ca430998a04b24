import assert from 'node:assert/strict'
import { PassThrough } from 'node:stream'
import { test } from 'node:test'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import { app, int64, text, topic, tumbling } from '@vivarium/streams'
import { InspectableCluster } from '../../test-support/src/inspectable-cluster.ts'
import { until } from '../../test-support/src/until.ts'
import { run } from '../src/commands/streams.ts'
import type { CommandIo } from '../src/io.ts'

/** Returns the command's exit code and output. */
async function output(...argv: string[]): Promise<[number, string]> {
  const stdout = new PassThrough()
  const io = { stdout, stderr: stdout, isTty: false } as unknown as CommandIo
  const code = await run(argv, io)
  return [code, (await stdout.end().toArray()).join('')]
}

test('`vivarium streams` lists applications with their tasks, lag and watermarks', async () => {
  await using servers = await InspectableCluster.start(1)
  await using cluster = new Cluster({ bootstrapServers: servers.bootstrap })
  await new Admin(cluster).createTopics([
    { name: 'clicks', partitions: 2 },
    { name: 'counts', partitions: 1 },
  ])
  const server = ['--bootstrap-server', servers.bootstrap.join()]
  assert.deepEqual(await output(...server), [0, 'No stream application is running.\n'])
  const site = app('site')
  const clicks = topic('clicks', { value: text })
  site
    .stream(clicks)
    .groupByKey()
    .window(tumbling('1h', { grace: 0 }))
    .count('total')
    .toStream()
    .keyBy((_, { key }) => key)
    .to(topic('counts', { value: int64 }))
  await using running = await site.start({
    // These brokers are too few for __transaction_state.
    guarantee: 'at-least-once',
    bootstrapServers: servers.bootstrap,
    state: 'memory',
    queries: {},
  })
  await until(
    () => running.status.running.length === 2,
    () => JSON.stringify(running.status),
  )
  const [code, table] = await output(...server)
  assert.equal(code, 0, table)
  assert.match(table, new RegExp(`site +│ Stable +│ ${running.address} +│ 0_0 0_1 +│ – +│ 0 +│ 0`))
  assert.equal(JSON.parse((await output('--json', ...server))[1])[0].id, 'site')
  await using producer = new Producer(cluster)
  const now = new Date()
  await producer.send([{ topic: 'clicks', key: 'ann', value: '/', timestampMs: now.getTime() }])
  const row = new RegExp(`site +│ 0_0 +│ ${now.toJSON()} +│ clicks-0`)
  await until(async () => row.test((await output('--watermarks', ...server))[1]))
})
