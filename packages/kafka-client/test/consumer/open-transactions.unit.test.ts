import assert from 'node:assert/strict'
import { test } from 'node:test'
import { GroupConsumer, Producer, TransactionalProducer } from '../../src/index.ts'
import { PartitionReader } from '../../src/internal.ts'
import { simulated } from '../simulated.ts'

const topic = 'orders'

for (const how of ['isReadCommitted', 'exactlyOnce'])
  test(
    `with ${how}, a group that starts at "latest" during an open transaction gets all records of that transaction after the commit`,
    simulated(async scene => {
      await scene.topicWith(topic, 2)
      const producer = new TransactionalProducer(scene.cluster, { transactionalId: 't' })
      await producer.send([{ topic, value: 'before' }])
      const cluster = scene.connect()
      const options = { groupId: 'g', topics: [topic], isReadCommitted: how === 'isReadCommitted' }
      const consumer = new GroupConsumer(cluster, { ...options, startAt: 'latest' })
      const values: string[] = []
      const running = consumer.eachRecord(
        ({ value }) => void values.push(`${value}`),
        how === 'exactlyOnce'
          ? { exactlyOnce: new TransactionalProducer(cluster, { transactionalId: 'c' }) }
          : {},
      )
      await scene.sleep(5_000)
      await producer.send([{ topic, value: 'after' }])
      await producer.commit()
      await scene.waitFor(() => values.includes('after'))
      await consumer.close()
      await running
      assert.deepEqual(values, ['before', 'after'])
    }),
  )

test(
  'a read_committed reader that resets an out-of-range offset to "latest" continues at the last stable offset',
  simulated(async scene => {
    await scene.topicWith(topic, 2)
    await new TransactionalProducer(scene.cluster, { transactionalId: 't' }).send([{ topic, value: 'open' }])
    const reader = new PartitionReader(scene.cluster, { outOfRange: 'latest', isReadCommitted: true })
    reader.add({ topic, partition: 0 }, 100)
    await reader.poll(5_000)
    reader.close()
    assert.ok(scene.hasWarned(/continues at the latest offset, 2$/), scene.warnings.join('\n'))
  }),
)

test(
  'readers say that an open transaction holds them up, and are quiet once it has ended',
  simulated(async scene => {
    await scene.topicWith(topic, 10)
    const producer = new TransactionalProducer(scene.cluster, { transactionalId: 't' })
    await producer.send({ topic, value: 'open' })
    await new Producer(scene.cluster).send(Array.from({ length: 90 }, () => ({ topic, value: 'later' })))
    assert.equal((await scene.read(topic)).length, 10)
    assert.match(
      scene.warnings.splice(0).join(),
      /stopped at an open transaction in orders-0 at offset 10, and has left up to 91 records unread/,
    )
    void new GroupConsumer(scene.cluster, { groupId: 'g', topics: [topic] }).eachRecord(() => {})
    await scene.sleep(8_000)
    assert.equal(scene.warnings.length, 0)
    await scene.sleep(20_000)
    assert.equal(scene.warnings.length, 1)
    assert.match(scene.warnings.pop()!, /waits for an open transaction in orders-0 at offset 10.* 91 records/)
    await producer.commit()
    assert.equal((await scene.read(topic)).length, 101)
    await scene.sleep(90_000)
    assert.deepEqual(scene.warnings, [])
  }),
)
