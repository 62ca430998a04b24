import assert from 'node:assert/strict'
import { test } from 'node:test'
import { json } from '../src/formats/index.ts'
import { GroupConsumer, Producer, readTopics, TransactionalProducer, topic } from '../src/index.ts'
import { simulated } from './simulated.ts'

const group = { groupId: 'g', topics: ['orders'], startAt: 'earliest' } as const

test(
  'a producer takes a single record, and headers as an object',
  simulated(async scene => {
    await scene.topicWith('orders', 0)
    const producer = new Producer(scene.cluster)
    await producer.send({ topic: 'orders', value: 'a', headers: { source: 'shop', length: null } })
    await producer.produce({
      topic: topic('orders', { value: json<number>() }),
      value: 7,
      headers: { n: '1' },
    })
    await new TransactionalProducer(scene.cluster, { transactionalId: 't' }).transaction(({ send }) =>
      send({ topic: 'orders', value: 'b', headers: {} }),
    )
    const records = await scene.read('orders')
    assert.deepEqual(
      records.map(({ value, headers }) => `${value}:${headers.join(' ')}`),
      ['a:source,shop length,', '7:n,1', 'b:'],
    )
  }),
)

test(
  "a topic without a partition count gets the brokers' default",
  simulated(
    async ({ admin, cluster }) => {
      await admin.createTopics([{ name: 'orders' }])
      assert.equal((await cluster.topic('orders')).partitions.length, 4)
    },
    { settings: { 'num.partitions': 4 } },
  ),
)

test(
  'readTopics with untilEnd and no start position reads the whole topic',
  simulated(async scene => {
    await scene.topicWith('orders', 3)
    const values: string[] = []
    for await (const records of readTopics(scene.cluster, [{ topic: 'orders' }], { untilEnd: true }))
      values.push(...records.map(({ value }) => `${value}`))
    assert.deepEqual(values, ['0', '1', '2'])
  }),
)

test(
  'a for await loop commits only the records that it has finished',
  simulated(async scene => {
    await scene.topicWith('orders', 10)
    const consumer = new GroupConsumer(scene.cluster, group)
    const seen: number[] = []
    for await (const { offset } of consumer) if (seen.push(offset) === 3) break
    for await (const record of consumer) {
      seen.push(record.offset)
      await assert.rejects(consumer.poll(0), /for await loop/)
      if (record.offset === 3) consumer.seek({ ...record, offset: 6 })
      if (record.offset === 7) await consumer.close()
    }
    assert.deepEqual(seen, [0, 1, 2, 2, 3, 6, 7])
    assert.deepEqual(await scene.committed('g'), [7])
  }),
)

test(
  'a manual commit in a for await loop does not commit beyond the current record',
  simulated(async scene => {
    await scene.topicWith('orders', 10)
    await using consumer = new GroupConsumer(scene.cluster, { ...group, commits: false })
    for await (const { offset } of consumer) {
      await consumer.commit()
      if (offset === 1) break
    }
    assert.deepEqual(await scene.committed('g'), [2])
  }),
)

test(
  'for await loops receive each record exactly once across a rebalance',
  simulated(async scene => {
    await scene.admin.createTopics([{ name: 'orders', partitions: 2 }])
    const values = Array.from({ length: 40 }, (_, index) => `${index}`)
    await new Producer(scene.cluster).send(
      values.map((value, index) => ({ topic: 'orders', partition: index % 2, value })),
    )
    const seen: string[] = []
    const consumers: GroupConsumer[] = []
    const loops = [0, 2_000].map(async delayMs => {
      await scene.sleep(delayMs)
      const consumer = new GroupConsumer(scene.connect(), group)
      consumers.push(consumer)
      for await (const { value } of consumer) {
        await scene.sleep(300)
        seen.push(`${value}`)
      }
    })
    await scene.waitFor(() => seen.length >= values.length)
    await Promise.all([...consumers.map(consumer => consumer.close()), ...loops])
    assert.deepEqual(seen.toSorted(), values.toSorted())
  }),
)
