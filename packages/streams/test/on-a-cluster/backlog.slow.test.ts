import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import { until } from '../../../test-support/src/until.ts'
import { app, text, topic, tumbling } from '../../src/index.ts'
import { startBrokers } from '../brokers.ts'

const seconds = 86_400
const partitions = 6

for (const guarantee of ['at-least-once', 'exactly-once'] as const)
  test(`with ${guarantee}, two instances count every order of a day's backlog`, async () => {
    await using brokers = await startBrokers()
    const bootstrapServers = brokers.bootstrap
    await using cluster = new Cluster({ bootstrapServers })
    const orders = topic(`backlog-${guarantee}`, { value: text })
    // The last partition stays empty.
    await new Admin(cluster).createTopics([{ name: orders.name, partitions: partitions + 1 }])
    await using producer = new Producer(cluster)
    const startMs = (Math.floor(Date.now() / 3_600_000) - 24) * 3_600_000
    // The last order closes the last window.
    await producer.send(
      Array.from({ length: seconds + 1 }, (_, i) => ({
        topic: orders.name,
        partition: i % partitions,
        value: `customer-${i % 11}`,
        timestampMs: startMs + i * 1_000,
      })),
    )
    const hourly = new Map<number, number>()
    const shop = app(`shop-${orders.name}`)
    shop
      .stream(orders)
      .groupBy(customer => customer)
      .window(tumbling('5m', { grace: 0, emit: 'close' }))
      .count('per-customer')
      .toStream()
      .groupBy(() => 'all')
      .window(tumbling('1h', { grace: 0, emit: 'close' }))
      .reduce('hourly', (a, b) => a + b)
      .toStream()
      .peek((count, { start }) => hourly.set(start, count))
    await using _first = await shop.start({ bootstrapServers, guarantee, state: 'memory' })
    await using _second = await shop.start({ bootstrapServers, guarantee, state: 'memory' })
    await until(
      () => hourly.size === 24,
      () => `only ${hourly.size} hours have closed`,
    )
    assert.deepEqual(new Set(hourly.values()), new Set([3_600]))
  })
