import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Cluster } from '@vivarium/kafka-client'
import { app, text, topic } from '@vivarium/streams'
import { until } from '../../test-support/src/until.ts'
import { startCluster } from '../../testing/src/index.ts'
import { Streams } from '../src/server/streams.ts'

test('a stream application stays in the list while it rebalances', async () => {
  await using servers = await startCluster()
  await servers.createTopic('visits', { partitions: 2 })
  const { bootstrapServers } = servers
  const start = () => {
    const site = app('site')
    site
      .stream(topic('visits', { value: text }))
      .groupByKey()
      .count('per-page')
    return site.start({ bootstrapServers, state: 'memory' })
  }
  await using cluster = new Cluster({ bootstrapServers })
  const streams = new Streams(cluster)
  const row = async () => (await streams.list()).rows[0]
  await using _first = await start()
  const stable = await until(row)

  const stopFailing = servers.broker(1).inject('SyncGroup', { error: 'REBALANCE_IN_PROGRESS' })
  const starting = start()
  await until(async () => (await servers.groups())[0]!.state.endsWith('Rebalance'))
  const rebalancing = await row()
  stopFailing()
  await using _second = await starting
  assert.match(rebalancing!.state, /Rebalance$/)
  assert.deepEqual({ ...rebalancing, state: 'Stable' }, stable)
})
