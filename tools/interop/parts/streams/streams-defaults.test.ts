// An application without options counts exactly on a broker of Apache Kafka, and its requests do not displace each other there.
import assert from 'node:assert/strict'
import { subscribe } from 'node:diagnostics_channel'
import { test } from 'node:test'
import { Admin, Cluster, Producer, readTopics } from '@vivarium/kafka-client'
import { app, int64, text, topic } from '@vivarium/streams'
import { LoneBroker } from '../../lone-broker.ts'
import { without } from '../../peers.ts'

const orders = topic('orders', { value: text })
const counts = topic('counts', { value: int64 })
const total = 100

test('an application without options commits one transaction after another on a broker of Apache', {
  skip: without('apache-4.4'),
}, async () => {
  await using broker = await LoneBroker.start('apache-4.4')
  await using cluster = new Cluster({ bootstrapServers: broker.address })
  await new Admin(cluster).createTopics([orders, counts].map(({ name }) => ({ name, partitions: 1 })))
  const warnings: string[] = []
  subscribe('vivarium:kafka-client:warning', event => warnings.push((event as { message: string }).message))
  const shop = app('shop')
  shop.stream(orders).groupByKey().count('per-customer').toStream().to(counts)
  await using _running = await shop.start({ bootstrapServers: broker.address, state: 'memory' })

  const producer = new Producer(cluster)
  const order = () => producer.send({ topic: orders.name, key: 'ann', value: 'tea' })
  await order()
  let expected = 1
  for await (const records of readTopics(cluster, [{ topic: counts.name, last: Number.POSITIVE_INFINITY }])) {
    assert.deepEqual(
      records.map(({ value }) => Number(value!.readBigInt64BE())),
      [expected],
    )
    if (expected++ === total) break
    await order()
  }
  assert.deepEqual(
    warnings.filter(warning => /NETWORK_EXCEPTION|TxnOffsetCommit .*LOAD_IN_PROGRESS/.test(warning)),
    [],
  )
})
