// Programs that set no option must not lose or miscount records in ordinary incidents.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  GroupConsumer,
  Producer,
  type ReceivedRecord,
  readTopics,
  TransactionalProducer,
} from '../../src/index.ts'
import { type Scene, simulated } from '../simulated.ts'

const topic = 'orders'
const group = { groupId: 'billing', topics: [topic] }

/** Polls for five seconds, and commits. */
async function drain({ world }: Scene, consumer: GroupConsumer): Promise<string[]> {
  const values: string[] = []
  for (const endMs = world.nowMs + 5_000; world.nowMs < endMs; )
    values.push(...(await consumer.poll(500)).map(({ value }) => `${value}`))
  await consumer.commit()
  await consumer.close()
  return values
}

test(
  'a new group reads the records that precede it, unless it asks for the latest',
  simulated(async scene => {
    await scene.topicWith(topic, 3)
    assert.deepEqual(await drain(scene, new GroupConsumer(scene.cluster, group)), ['0', '1', '2'])
    const latest = new GroupConsumer(scene.cluster, { ...group, groupId: 'live', startAt: 'latest' })
    assert.deepEqual(await drain(scene, latest), [])
  }),
)

for (const [offset, expected] of [
  [1, ['2', '3', '4']],
  [9, []],
] as const)
  test(
    `with startAt latest, a group at offset ${offset} of a log from 2 to 5 reads ${expected.length} records`,
    simulated(async scene => {
      await scene.topicWith(topic, 5)
      await scene.admin.alterConsumerGroupOffsets(group.groupId, [{ topic, partition: 0, offset }])
      await scene.admin.deleteRecords([{ topic, partition: 0, offset: 2 }])
      const consumer = new GroupConsumer(scene.cluster, { ...group, startAt: 'latest' })
      assert.deepEqual(await drain(scene, consumer), expected)
      assert.ok(scene.hasWarned(/is out of range/))
    }),
  )

test(
  'readers leave out aborted records, unless they ask for them',
  simulated(async scene => {
    await scene.topicWith(topic, 1)
    await using producer = new TransactionalProducer(scene.cluster, { transactionalId: 'shop' })
    const failing = producer.transaction(async tx => {
      await tx.send([{ topic, value: 'aborted' }])
      throw new Error('sold out')
    })
    await assert.rejects(failing, /sold out/)
    assert.deepEqual(await drain(scene, new GroupConsumer(scene.cluster, group)), ['0'])
    let count = 0
    for await (const records of readTopics(scene.cluster, [{ topic }], { untilEnd: true }))
      count += records.length
    assert.equal(count, 1)
    const all = new GroupConsumer(scene.cluster, { ...group, groupId: 'all', isReadCommitted: false })
    assert.deepEqual(await drain(scene, all), ['0', 'aborted'])
  }),
)

test(
  'close leaves the last poll uncommitted and warns, also if onRevoked commits',
  simulated(async scene => {
    await scene.topicWith(topic, 3)
    const consumer: GroupConsumer = new GroupConsumer(scene.cluster, {
      ...group,
      onRevoked: () => consumer.commit(),
    })
    assert.equal((await consumer.poll(10_000)).length, 3)
    await consumer.close()
    assert.ok(scene.hasWarned(/last poll\(\) are not committed.*call commit\(\)/))
    assert.deepEqual(await drain(scene, new GroupConsumer(scene.cluster, group)), ['0', '1', '2'])
  }),
)

for (const offsets of [undefined, [{ topic, partition: 0, offset: 3 }]])
  test(
    `a poll that commit has marked as done ${offsets ? 'with' : 'without'} offsets stays committed`,
    simulated(async scene => {
      await scene.topicWith(topic, 3)
      const consumer = new GroupConsumer(scene.cluster, group)
      assert.equal((await consumer.poll(10_000)).length, 3)
      await consumer.commit(offsets)
      await consumer.close()
      assert.deepEqual([await scene.committed(group.groupId), scene.warnings], [[3], []])
    }),
  )

test(
  'ready waits at 64 MiB without a limit, and send refuses nothing',
  simulated(async scene => {
    await scene.topicWith(topic, 1)
    const producer = new Producer(scene.cluster)
    await producer.send({ topic, value: 'first' })
    const value = Buffer.alloc(900_000)
    const sent = Array.from({ length: 80 }, () => producer.send({ topic, value }))
    assert.ok(producer.bufferedBytes > 64 * 2 ** 20)
    await producer.ready()
    assert.ok(producer.bufferedBytes > 0 && producer.bufferedBytes < 64 * 2 ** 20)
    await Promise.all(sent)
  }),
)

test(
  'readTopics yields a large fetch in bounded batches, and stops between them if it is aborted',
  simulated(async scene => {
    await scene.topicWith(topic, 25_000)
    const batches: ReceivedRecord[][] = []
    for await (const batch of readTopics(scene.cluster, [{ topic }], { untilEnd: true })) batches.push(batch)
    assert.ok(batches.every(({ length }) => length <= 10_000))
    assert.deepEqual(
      batches.flat().map(({ value }) => Number(value)),
      Array.from({ length: 25_000 }, (_, i) => i),
    )
    const reading = new AbortController()
    const options = { untilEnd: true, signal: reading.signal }
    for await (const _ of readTopics(scene.cluster, [{ topic }], options)) {
      assert.ok(!reading.signal.aborted)
      reading.abort()
    }
  }),
)
