import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Cluster, Producer } from '@vivarium/kafka-client'
import { startCluster } from '@vivarium/testing'
import { recordQuery } from '../src/api/records.ts'
import { Records } from '../src/server/records/records.ts'
import { Topics } from '../src/server/topics.ts'

test('while a killed broker still counts as leader, the rest of the cluster is shown without delay', async () => {
  await using cluster = await startCluster({ brokers: 2 })
  await cluster.createTopic('orders', { partitions: 4, replicationFactor: 1 })
  const client = new Cluster({ bootstrapServers: cluster.bootstrapServers, retryForMs: 5_000 })
  const producer = new Producer(client)
  await producer.send(
    [0, 1, 2, 3].map(partition => ({ topic: 'orders', partition, value: `in ${partition}` })),
  )
  const records = new Records(client)
  const topics = new Topics(client)
  try {
    const dead = client.leaderOf('orders', 0)!
    const alive = [0, 1, 2, 3].filter(partition => client.leaderOf('orders', partition) !== dead)
    await cluster.broker(dead).kill()
    const startMs = performance.now()
    const { partitions } = await topics.describe('orders')
    assert.deepEqual(
      partitions.flatMap(({ partition, end }) => (end === null ? [] : partition)),
      alive,
    )
    const found: string[] = []
    const errors: string[] = []
    const query = recordQuery.parse({})
    const viewer = { masks: [], isOpen: () => true }
    for await (const event of records.browse('orders', query, viewer, new AbortController().signal)) {
      if ('messages' in event) for (const { value } of event.messages) found.push(JSON.stringify(value))
      if ('error' in event) errors.push(event.error)
    }
    assert.deepEqual(
      found.sort(),
      alive.map(partition => JSON.stringify({ text: `in ${partition}` })),
    )
    assert.match(errors.join(), /The leader of orders-0.* does not respond/)
    assert.ok(performance.now() - startMs < 5_000)
  } finally {
    records.close()
    producer.stop()
    await client.close()
  }
})
