import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Cluster, Producer } from '@vivarium/kafka-client'
import { startCluster } from '@vivarium/testing'
import { longTimeouts } from '../../test-support/src/long-timeouts.ts'
import { recordQuery } from '../src/api/records.ts'
import { Records } from '../src/server/records/records.ts'
import { Topics } from '../src/server/topics/topics.ts'

test('while a killed broker still counts as leader, the rest of the cluster is shown without waiting for it', {
  timeout: 120_000,
}, async () => {
  await using cluster = await startCluster({ brokers: 2, brokerSettings: longTimeouts })
  await cluster.createTopic('orders', { partitions: 4, replicationFactor: 1 })
  // Retrying a request to the dead broker, or waiting for its session to expire, would make the test time
  // out.
  const client = new Cluster({ bootstrapServers: cluster.bootstrapServers, retryForMs: 3_600_000 })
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
    assert.equal((await client.refresh(['orders']))[0]!.partitions[0]!.leader, dead)
  } finally {
    records.close()
    producer.stop()
    await client.close()
  }
})
