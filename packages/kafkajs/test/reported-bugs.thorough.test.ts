// Bugs that users have reported against kafkajs, @platformatic/kafka and Confluent's JavaScript client.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { cluster, numbered, scene, waitFor } from './scene.ts'

const valuesOf = (count: number) => numbered(count).map(({ value }) => value)

test('messages produced while a consumer is paused arrive after resume(), even if the group has no committed offset (kafkajs#1599)', async t => {
  const { topic, producer, subscribe } = await scene(t, 2)
  const consumer = await subscribe({}, false)
  const seen: string[] = []
  await consumer.run({
    eachMessage: async ({ partition, message }) => void seen.push(`${partition} ${message.value}`),
  })
  consumer.pause([{ topic }])
  await producer.send({ topic, messages: [...numbered(1, 0), ...numbered(1, 1)] })
  consumer.resume([{ topic }])
  await waitFor(() => seen.length === 2)
  assert.deepEqual(seen.sort(), ['0 0', '1 0'])
})

test('calling stop() inside eachBatch does not hang, and commits the resolved offsets (kafkajs#1168)', async t => {
  const { topic, producer, subscribe, committed } = await scene(t)
  await producer.send({ topic, messages: numbered(5) })
  const consumer = await subscribe()
  const stopped = new Promise(resolve => consumer.on(consumer.events.STOP, resolve))
  await consumer.run({
    eachBatchAutoResolve: false,
    eachBatch: async ({ resolveOffset }) => {
      resolveOffset('1')
      await consumer.stop()
    },
  })
  await stopped
  assert.deepEqual(await committed(), ['2'])
})

test('each seek() called right after run() is applied to the correct partition (kafkajs#1363)', async t => {
  const { topic, producer, subscribe } = await scene(t, 3)
  await producer.send({ topic, messages: [0, 1, 2].flatMap(partition => numbered(9, partition)) })
  const consumer = await subscribe()
  const firsts: string[] = []
  void consumer.run({
    eachMessage: async ({ partition, message }) => {
      firsts[partition] ??= message.offset
    },
  })
  for (const [partition, offset] of ['7', '2', '5'].entries()) consumer.seek({ topic, partition, offset })
  await waitFor(() => Object.keys(firsts).length === 3)
  assert.deepEqual(firsts, ['7', '2', '5'])
})

test('without autoCommit, the next consumer starts at the manually committed offset (kafkajs#540)', async t => {
  const { topic, producer, subscribe, committed } = await scene(t)
  await producer.send({ topic, messages: numbered(4) })
  const seen: string[] = []
  for (const count of [4, 6]) {
    const consumer = await subscribe()
    await consumer.run({
      autoCommit: false,
      eachMessage: async ({ message: { offset } }) => {
        if (offset === '1') await consumer.commitOffsets([{ topic, partition: 0, offset: '2' }])
        seen.push(offset)
      },
    })
    await waitFor(() => seen.length >= count)
    await consumer.disconnect()
  }
  assert.deepEqual([seen.join(''), await committed()], ['012323', ['2']])
})

test('concurrent idempotent sends get distinct offsets and cause no Node.js warning (kafkajs#1653, #1751, platformatic#326)', async t => {
  const warnings = t.mock.method(process, 'emitWarning')
  const { topic, kafka } = await scene(t)
  const producer = kafka.producer({ idempotent: true })
  t.after(producer.disconnect)
  await producer.connect()
  const results = await Promise.all(numbered(20).map(() => producer.send({ topic, messages: numbered(1) })))
  assert.deepEqual(
    results.map(([result]) => result!.baseOffset),
    valuesOf(20),
  )
  assert.equal(warnings.mock.callCount(), 0)
})

test('pausing repeatedly inside eachBatch loses no prefetched message (confluent#517, #476)', async t => {
  const { topic, producer, subscribe } = await scene(t)
  for (const message of numbered(40)) await producer.send({ topic, messages: [message] })
  const consumer = await subscribe({ maxBytesPerPartition: 300 })
  const seen: string[] = []
  await consumer.run({
    partitionsConsumedConcurrently: 8,
    eachBatch: async ({ batch, pause }) => {
      seen.push(...batch.messages.map(({ value }) => `${value}`))
      setImmediate(pause())
    },
  })
  await waitFor(() => seen.length >= 40)
  assert.deepEqual(seen, valuesOf(40))
})

test('no message is redelivered when a consumer pauses and disconnects, and its partition returns to the previous owner (platformatic#223, confluent#404)', async t => {
  const { topic, producer, subscribe, committed } = await scene(t, 2)
  const seen: string[] = []
  const write = async (offset: number) => {
    await producer.send({ topic, messages: [...numbered(1, 0), ...numbered(1, 1)] })
    await waitFor(async () => `${await committed()}` === `${offset},${offset}`)
  }
  const consumers = [await subscribe(), await subscribe()]
  for (const [i, consumer] of consumers.entries()) {
    await consumer.run({
      eachMessage: async ({ partition, message }) => void seen.push(`${partition} ${message.offset}`),
    })
    await write(i + 1)
  }
  for (const [i, consumer] of consumers.toReversed().entries()) {
    consumer.pause([{ topic }])
    await consumer.disconnect()
    if (i === 0) await write(3)
  }
  assert.deepEqual(
    [seen.sort(), await committed()],
    [
      ['0 0', '0 1', '0 2', '1 0', '1 1', '1 2'],
      ['3', '3'],
    ],
  )
})

test('a group whose committed offset points to deleted records continues at the log start offset (platformatic#304)', async t => {
  const { topic, producer, admin, subscribe } = await scene(t)
  await producer.send({ topic, messages: numbered(10) })
  await admin.setOffsets({ groupId: topic, topic, partitions: [{ partition: 0, offset: '5' }] })
  await admin.deleteTopicRecords({ topic, partitions: [{ partition: 0, offset: '8' }] })
  const seen: string[] = []
  await (await subscribe()).run({ eachMessage: async ({ message }) => void seen.push(message.offset) })
  await waitFor(() => seen.length === 2)
  assert.deepEqual(seen, ['8', '9'])
})

test('the process exits if stop() is called immediately after run() (kafkajs#967)', async t => {
  const { topic } = await scene(t)
  const program = `
    const [library, broker, topic] = process.argv.slice(1)
    const { Kafka, logLevel } = await import(library)
    const kafka = new Kafka({ brokers: [broker], logLevel: logLevel.NOTHING, connectionTimeout: 60_000 })
    const consumer = kafka.consumer({ groupId: topic })
    await consumer.subscribe({ topics: [topic] })
    await consumer.run({ eachMessage: async () => {} })
    await consumer.stop()
    await consumer.disconnect()
    process.on('beforeExit', () => console.log('idle'))`
  const flags = ['--input-type=module', '--eval', program]
  const given = [import.meta.resolve('../src/index.ts'), cluster.bootstrapServers[0]!, topic]
  const { stdout } = await promisify(execFile)(process.execPath, [...flags, ...given], { signal: t.signal })
  assert.equal(stdout.trim(), 'idle')
})

test('calling stop() inside eachMessage does not hang, and no further message is delivered (kafkajs#903)', async t => {
  const { topic, producer, subscribe, committed } = await scene(t)
  await producer.send({ topic, messages: numbered(5) })
  const consumer = await subscribe()
  const stopped = new Promise(resolve => consumer.on(consumer.events.STOP, resolve))
  const seen: string[] = []
  await consumer.run({
    eachMessage: async ({ message }) => {
      await consumer.stop()
      seen.push(message.offset)
    },
  })
  await stopped
  assert.deepEqual([seen, await committed()], [['0'], ['1']])
})

test('pause() holds back the rest of the current batch until resume() is called (kafkajs#612)', async t => {
  const { topic, producer, subscribe, committed } = await scene(t)
  await producer.send({ topic, messages: numbered(5) })
  const consumer = await subscribe()
  const seen: string[] = []
  await consumer.run({
    eachMessage: async ({ message }) => {
      if (seen.push(message.offset) === 2) consumer.pause([{ topic }])
    },
  })
  await waitFor(async () => `${await committed()}` !== '-1')
  assert.deepEqual([seen, await committed()], [['0', '1'], ['2']])
  consumer.resume([{ topic }])
  await waitFor(() => seen.length >= 5)
  assert.deepEqual(seen, valuesOf(5))
})

test('a group that stops before its first message still gets the messages produced while it was stopped (kafkajs#590)', async t => {
  const { topic, producer, subscribe } = await scene(t)
  await producer.send({ topic, messages: numbered(3) })
  const seen: string[] = []
  const eachMessage = async ({ message }: { message: { offset: string } }) => void seen.push(message.offset)
  const first = await subscribe({}, false)
  await first.run({ eachMessage })
  await first.disconnect()
  await producer.send({ topic, messages: numbered(1) })
  await (await subscribe({}, false)).run({ eachMessage })
  await producer.send({ topic, messages: numbered(1) })
  await waitFor(() => seen.includes('4'))
  assert.deepEqual(seen, ['3', '4'])
})
