// Applications create, find and follow their topics, and write each result to the right partition.
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import {
  Admin,
  Cluster,
  Producer,
  partitionOf,
  readTopics,
  TransactionalProducer,
} from '@vivarium/kafka-client'
import { until } from '../../../test-support/src/until.ts'
import { app, int64, json, type StartOptions, text, topic, tumbling, windowed } from '../../src/index.ts'
import { type Brokers, startBrokers } from '../brokers.ts'
import type { Order } from '../counting-app.ts'

let servers: Brokers
let cluster: Cluster
let admin: Admin

before(async () => {
  servers = await startBrokers()
  cluster = new Cluster({ bootstrapServers: servers.bootstrap })
  admin = new Admin(cluster)
})
after(async () => {
  await cluster?.close()
  await servers?.[Symbol.asyncDispose]()
})

test('records keep their timestamps, even in internal topics that were created with LogAppendTime', async () => {
  const monthly = app('monthly')
  const perDay = topic('per-day', { key: windowed(text, 86_400_000), value: int64 })
  monthly
    .stream(topic('january', { value: json<Order>() }))
    .groupBy(order => order.customer)
    .window(tumbling('1d', { grace: 0 }))
    .count('days')
    .toStream()
    .to(perDay)
  const byBrokers = { 'message.timestamp.type': 'LogAppendTime' }
  await admin.createTopics([
    { name: 'january', partitions: 4 },
    { name: 'per-day', partitions: 1 },
    { name: 'monthly-days-repartition', partitions: 4, configs: byBrokers },
  ])
  await using producer = new Producer(cluster)
  const day = Date.UTC(2020, 0, 31)
  await producer.send([{ topic: 'january', value: '{"customer":"ann"}', timestampMs: day + 1_000 }])
  await using _ = await monthly.start({
    bootstrapServers: servers.bootstrap,
    state: 'memory',
    commitEvery: '50ms',
  })
  for (const name of ['monthly-days-repartition', 'monthly-days-changelog']) {
    const settings = await admin.describeConfigs({ type: 'topic', name }, ['message.timestamp.type'])
    assert.deepEqual(
      settings.map(({ value }) => value),
      ['CreateTime'],
    )
  }
  await until(
    async () => {
      for await (const records of readTopics(cluster, [{ topic: 'per-day', last: Infinity }], {
        untilEnd: true,
      }))
        for (const { key } of records) {
          const window = perDay.key.deserialize(key!, 0, key!.length)
          if (window.key === 'ann') return window.start === day
        }
      return false
    },
    () => 'nothing of January',
  )
})

test('a pattern also finds topics that are created later, and reads them from their first record', async () => {
  const all = topic('all-visits', { value: text })
  await admin.createTopics([
    { name: 'visits-a', partitions: 2 },
    { name: all.name, partitions: 1 },
  ])
  await using producer = new Producer(cluster)
  const visit = (name: string, value: string) => producer.send([{ topic: name, value }])
  await visit('visits-a', 'before the first start')
  const visits = app('visits')
  visits.streamMatching(/^visits-/, { value: text, startAt: 'latest' }).to(all)
  const options: StartOptions = {
    bootstrapServers: servers.bootstrap,
    state: 'memory',
    commitEvery: '50ms',
    metadataMaxAgeMs: 100,
  }
  const read = async (value: string) => {
    const found: string[] = []
    for await (const records of readTopics(cluster, [{ topic: all.name, last: Infinity }])) {
      found.push(...records.map(record => `${record.value}`))
      if (found.includes(value)) return found
    }
    return []
  }
  const first = await visits.start(options)
  await visit('visits-a', '1')
  await read('1')
  await admin.createTopics([{ name: 'visits-b', partitions: 3 }])
  await visit('visits-b', '2')
  await read('2')
  // Brokers would also let these offsets expire, and the next start would read the topic again.
  await assert.rejects(
    admin.deleteConsumerGroupOffsets('visits', [{ topic: 'visits-b', partition: 0 }]),
    /GROUP_SUBSCRIBED_TO_TOPIC/,
  )
  await admin.deleteTopics(['visits-a'])
  await visit('visits-b', '3')
  await read('3')
  await first.close()
  await admin.createTopics([{ name: 'visits-c', partitions: 1 }])
  await visit('visits-c', '4')
  await using _ = await visits.start(options)
  assert.deepEqual(await read('4'), ['1', '2', '3', '4'])
})

test('partitions that are added while an application runs are read, too', async () => {
  const growing = app('growing')
  const perKey = growing
    .stream(topic('grown', { value: text }))
    .groupBy(word => word)
    .count('words')
  await admin.createTopics([{ name: 'grown', partitions: 1 }])
  await using producer = new Producer(cluster)
  await producer.send([{ topic: 'grown', value: 'word' }])
  await using running = await growing.start({
    bootstrapServers: servers.bootstrap,
    state: 'memory',
    commitEvery: '50ms',
    metadataMaxAgeMs: 100,
    queries: {},
  })
  const isCounted = (count: number) =>
    until(
      async () => (await running.table(perKey).get('word')) === count,
      () => JSON.stringify(running.status),
    )
  await isCounted(1)
  await admin.createPartitions('grown', 3)
  await producer.send([1, 2].map(partition => ({ topic: 'grown', value: 'word', partition })))
  await isCounted(3)
})

test('results go to the partitions that are added to their topic while an application runs', async () => {
  await admin.createTopics(['narrow', 'widened'].map(name => ({ name, partitions: 1 })))
  const copying = app('copying')
  copying.stream(topic('narrow', { value: text })).to(topic('widened', { value: text }))
  const options = {
    bootstrapServers: servers.bootstrap,
    commitEvery: '50ms',
    metadataMaxAgeMs: 3_000,
  } as const
  await using _running = await copying.start({ ...options, state: 'memory' })
  await admin.createPartitions('widened', 2)
  await using producer = new Producer(cluster)
  await until(
    async () => {
      await producer.send([{ topic: 'narrow', value: 'word' }])
      const [end] = await admin.listOffsets([{ topic: 'widened', partition: 1 }], 'latest')
      return end!.offset > 0
    },
    () => 'the new partition gets no result',
  )
})

test('all windows of a key are in the partition of the key', async () => {
  await admin.createTopics([
    { name: 'minutes', partitions: 4 },
    { name: 'per-minute', partitions: 5 },
  ])
  const shop = app('minutely')
  shop
    .stream(topic('minutes', { value: json<Order>() }))
    .groupBy(({ customer }) => customer)
    .window(tumbling('1m', { grace: '1h' }))
    .count('per-minute')
    .toStream()
    .to(topic('per-minute', { key: windowed(text, 60_000), value: int64 }))
  const producer = new Producer(cluster)
  const value = (i: number) => JSON.stringify({ customer: `c${i % 10}`, total: i })
  await producer.send(
    Array.from({ length: 50 }, (_, i) => ({ topic: 'minutes', value: value(i), timestampMs: i * 60_000 })),
  )
  await producer.close()
  await using _ = await shop.start({ bootstrapServers: servers.bootstrap, state: 'memory' })
  const found = new Map<string, Set<number>>()
  let count = 0
  for await (const records of readTopics(cluster, [{ topic: 'per-minute', last: Infinity }])) {
    for (const { key, partition } of records) {
      const customer = key!.toString('utf8', 0, key!.length - 8)
      found.set(customer, (found.get(customer) ?? new Set()).add(partition))
    }
    count += records.length
    if (found.size === 10 && count >= 50) break
  }
  for (const [customer, partitions] of found)
    assert.deepEqual([...partitions], [partitionOf(Buffer.from(customer), 5)], customer)
})

test('a result is written to the partition that the application chooses for it', async () => {
  await admin.createTopics([
    { name: 'plain', partitions: 1 },
    { name: 'chosen', partitions: 3 },
  ])
  const numbers = topic('plain', { value: int64 })
  const shop = app('choosing')
  shop.stream(numbers).to(topic('chosen', { value: int64 }), { partitionOf: (n, _key, count) => n % count })
  const producer = new Producer(cluster)
  await producer.send([0, 1, 2, 3].map(n => ({ topic: 'plain', key: 'same', value: int64.serialize(n) })))
  await producer.close()
  await using _ = await shop.start({ bootstrapServers: servers.bootstrap, state: 'memory' })
  const found: string[] = []
  for await (const records of readTopics(cluster, [{ topic: 'chosen', last: Infinity }])) {
    for (const { value, partition } of records)
      found.push(`${int64.deserialize(value!, 0, 8)} in ${partition}`)
    if (found.length === 4) break
  }
  assert.deepEqual(found.sort(), ['0 in 0', '1 in 1', '2 in 2', '3 in 0'])
})

test('with exactly-once, startAt "latest" does not skip the records of a transaction that is open at startup', async () => {
  const [input, output] = [
    topic('payments', { value: text, startAt: 'latest' }),
    topic('receipts', { value: text }),
  ]
  await admin.createTopics([input, output].map(({ name }) => ({ name, partitions: 1 })))
  await using producer = new TransactionalProducer(cluster, { transactionalId: 'payer' })
  await producer.send([{ topic: input.name, value: 'open' }])
  await until(
    async () => (await admin.listOffsets([{ topic: input.name, partition: 0 }], 'latest'))[0]!.offset === 1,
  )
  const receipts = app('receipts')
  receipts.stream(input).to(output)
  await using _running = await receipts.start({
    bootstrapServers: servers.bootstrap,
    state: 'memory',
    guarantee: 'exactly-once',
  })
  const committed = await admin.listConsumerGroupOffsets('receipts')
  assert.deepEqual(
    committed.map(({ offset }) => offset),
    [0],
  )
  await producer.commit()
})
