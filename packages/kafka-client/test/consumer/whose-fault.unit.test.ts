// A record is given up only for a fault of its own bytes or of its own handler.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { avro, schemaRegistry } from '../../src/formats/avro.ts'
import { json } from '../../src/formats/index.ts'
import {
  errorCodes,
  GroupConsumer,
  type GroupConsumerOptions,
  JobQueue,
  Producer,
  TransactionalProducer,
  topic,
} from '../../src/index.ts'
import { avroText, deny, FlakyRegistry, registryTroubles, unknownSchemaId, withAcls } from '../refusals.ts'
import { type Scene, simulated } from '../simulated.ts'

const source = { groupId: 'g', startAt: 'earliest' } as const
const groupAccess = { resourceType: 'GROUP', resourceName: 'g', operation: 'READ' } as const
/** The address of the first client that a test connects. */
const worker = '10.0.9.2'

/** Writes two good records, and between them one whose schema id is unknown. */
async function writeAvro(scene: Scene): Promise<void> {
  await Promise.all([scene.topicWith('in', 0), scene.topicWith('dead', 0)])
  const values = [avroText(1, 'a'), avroText(unknownSchemaId, 'bad'), avroText(2, 'b')]
  await new Producer(scene.cluster).send(values.map((value, i) => ({ topic: 'in', key: `${i}`, value })))
}

const deadKeys = async (scene: Scene) => (await scene.read('dead')).map(({ key }) => `${key}`)

for (const [name, trouble] of Object.entries(registryTroubles))
  test(
    `consumers and queues outlast a registry's ${name}, and give up only a record with an unknown schema id`,
    simulated(async scene => {
      using registry = new FlakyRegistry()
      await writeAvro(scene)
      registry.trouble = trouble
      // Registries without Confluent's error codes are asked whether they work.
      if (trouble.status === 404) registry.notFound = ''
      const topics = [topic('in', { value: avro(schemaRegistry(registry.url), 'in-value', 'string') })]
      const consumer = new GroupConsumer(scene.cluster, { ...source, topics })
      const queue = new JobQueue(scene.cluster, { ...source, groupId: 'q', topics })
      const seen: unknown[] = []
      const loops = [
        consumer.eachRecord(({ value }) => seen.push(value), { retries: 0, deadLetters: 'dead' }),
        queue.eachJob(({ value }) => seen.push(value), { deadLetters: 'dead' }),
      ]
      await scene.sleep(8_000)
      assert.ok(scene.hasWarned(/schema registry/))
      registry.trouble = null
      await scene.sleep(5_000)
      await Promise.all([consumer.close(), queue.close(), ...loops])
      assert.deepEqual([seen.sort(), await deadKeys(scene)], [[...'aabb'], ['1', '1']])
    }),
  )

test(
  'a reader whose subject has no schema waits, and one whose own schema is invalid stops',
  simulated(async scene => {
    using registry = new FlakyRegistry()
    await writeAvro(scene)
    const topicsWith = (schema?: string) => [
      topic('in', { value: avro(schemaRegistry(registry.url), 's', schema) }),
    ]
    const options = { deadLetters: 'dead' }
    const invalid = { ...source, topics: topicsWith('no such type') }
    const unusable = /the schema for reading s is unusable/
    await assert.rejects(
      new GroupConsumer(scene.cluster, invalid).eachRecord(() => {}, options),
      unusable,
    )
    const queue = new JobQueue(scene.cluster, { ...invalid, groupId: 'q' })
    await assert.rejects(
      queue.eachJob(() => {}, { ...options, concurrency: 1 }),
      unusable,
    )
    const waiting = new GroupConsumer(scene.cluster, { ...source, topics: topicsWith() })
    const loop = waiting.eachRecord(() => {}, options)
    await scene.sleep(8_000)
    await Promise.all([waiting.close(), loop])
    assert.deepEqual(await deadKeys(scene), [])
  }),
)

test(
  'a producer reports at once that the registry denies access',
  simulated(async scene => {
    using registry = new FlakyRegistry()
    await scene.topicWith('out', 0)
    registry.trouble = registryTroubles['wrong password']
    const out = topic('out', { value: avro(schemaRegistry(registry.url), 'out-value', 'string') })
    const send = () => assert.rejects(new Producer(scene.cluster).send({ topic: out, value: 'a' }), /401/)
    assert.ok((await scene.timeOf(send)) < 1_000)
  }),
)

/** Copies ten partitions exactly once. `outputOf` may replace the output of a record. */
async function copy(scene: Scene, isAwaited: boolean, outputOf: (key: string) => object = () => ({})) {
  await scene.admin.createTopics([
    { name: 'in', partitions: 10 },
    { name: 'out', partitions: 1, configs: { 'max.message.bytes': '1000' } },
    { name: 'dead', partitions: 1 },
  ])
  const input = new Producer(scene.cluster)
  const write = (from: number) =>
    input.send(
      Array.from({ length: 30 }, (_, i) => ({
        topic: 'in',
        partition: i % 10,
        key: `${from + i}`,
        value: 'x',
      })),
    )
  await write(0)
  const client = scene.connect()
  const producer = new TransactionalProducer(client, { transactionalId: 't' })
  const consumer = new GroupConsumer(client, { ...source, topics: ['in'] })
  const loop = consumer.eachRecord(
    async ({ key }) => {
      const sent = producer.send({ topic: 'out', value: key, ...outputOf(`${key}`) })
      if (isAwaited) await sent
    },
    { exactlyOnce: producer, retries: 0, deadLetters: 'dead' },
  )
  const copied = (count: number) =>
    scene.waitFor(async () => (await scene.read('out')).length === count, 60_000)
  return { loop, write, copied }
}

const badOutputs = {
  'is too large': { value: 'x'.repeat(2_000) },
  'names a missing topic': { topic: 'missing' },
  'names a missing partition': { partition: 7 },
  'is invalid': { value: 7 },
}
for (const isAwaited of [true, false])
  for (const [flaw, output] of Object.entries(badOutputs))
    test(
      `with exactlyOnce, only the record whose ${isAwaited ? '' : 'un'}awaited output ${flaw} becomes a dead letter`,
      simulated(async scene => {
        const { copied } = await copy(scene, isAwaited, key => (key === '14' ? output : {}))
        await copied(29)
        const letters = await scene.read('dead')
        assert.deepEqual(
          letters.map(({ key, value }) => `${key} ${value}`),
          ['14 x'],
        )
      }),
    )

test(
  'with exactlyOnce, an output topic that vanishes is an outage',
  simulated(async scene => {
    const { write, copied } = await copy(scene, true)
    await copied(30)
    await scene.admin.deleteTopics(['out'])
    await write(30)
    await scene.sleep(40_000)
    await scene.admin.createTopics([{ name: 'out', partitions: 1 }])
    await copied(30)
    assert.deepEqual(await deadKeys(scene), [])
  }),
)

test(
  'with exactlyOnce, denied writes make no dead letter: the loop outlasts a short denial, and ends at a long one',
  simulated(
    async scene => {
      const { loop, write, copied } = await copy(scene, true)
      const denyWrites = () =>
        deny(scene.admin, worker, { resourceType: 'TOPIC', resourceName: 'out', operation: 'WRITE' })
      await copied(30)
      const grant = await denyWrites()
      await write(30)
      await scene.sleep(4_000)
      await grant()
      await copied(60)
      await denyWrites()
      await write(60)
      await assert.rejects(loop, { code: errorCodes.TOPIC_AUTHORIZATION_FAILED })
      assert.deepEqual(await deadKeys(scene), [])
    },
    { settings: withAcls },
  ),
)

test(
  'with exactlyOnce, the time in which a handler’s own records linger counts against its transaction',
  simulated(
    async scene => {
      await Promise.all([scene.topicWith('in', 1), scene.topicWith('out', 0)])
      const options = { transactionalId: 't', transactionTimeoutMs: 2_000, lingerMs: 500 }
      const producer = new TransactionalProducer(scene.cluster, options)
      const loop = new GroupConsumer(scene.cluster, { ...source, topics: ['in'] }).eachRecord(
        async () => {
          for (let i = 0; i < 10; i++) await producer.send({ topic: 'out', value: 'x' })
        },
        { exactlyOnce: producer, retries: 0 },
      )
      await assert.rejects(loop, /transactionTimeoutMs is 2000; raise it/)
    },
    { timeoutMs: 60_000 },
  ),
)

test(
  'a transaction takes the records that find the buffer full, and cannot be committed without an invalid one',
  simulated(async scene => {
    await scene.topicWith('out', 0)
    const producer = new TransactionalProducer(scene.cluster, {
      transactionalId: 't',
      maxBufferedBytes: 1_000,
    })
    const sendAll = (values: unknown[]) =>
      producer.transaction(transaction => {
        for (const value of values) transaction.send({ topic: 'out', value: value as string }).catch(() => {})
      })
    await assert.rejects(sendAll(['a', 7]))
    const values = Array.from({ length: 200 }, (_, i) => `${i}`.padEnd(100))
    await sendAll(values)
    assert.deepEqual(await scene.values('out'), values)
  }),
)

const invalidRecords = {
  invalid: { topic: 'out', value: 7 as never },
  unserializable: { topic: topic('out', { value: json() }), value: Number.NaN } as never,
}
for (const [flaw, record] of Object.entries(invalidRecords))
  test(
    `a transaction goes on without an ${flaw} record only if the program has awaited the error`,
    simulated(async scene => {
      await scene.topicWith('out', 0)
      const producer = new TransactionalProducer(scene.cluster, { transactionalId: 't' })
      const ignore = () => {}
      const around = (value: string, handle: (sent: Promise<void>) => unknown) =>
        producer.transaction(async transaction => {
          const first = transaction.send({ topic: 'out', value })
          await handle(transaction.send(record))
          await Promise.all([first, transaction.send({ topic: 'out', value }).catch(ignore)])
        })
      await around('a', async sent => {
        try {
          await sent
        } catch {
          // The program skips the record.
        }
      })
      await assert.rejects(around('x', ignore))
      await assert.rejects(around('x', sent => void sent.catch(ignore).finally(ignore)))
      await assert.rejects(around('x', sent => sent))
      await around('b', sent => sent.finally(ignore).catch(ignore))
      await around('c', sent => Promise.allSettled([sent]))
      await around('d', sent => scene.sleep(100).then(() => sent.catch(ignore)))
      assert.deepEqual(await scene.values('out'), [...'aabbccdd'])
    }),
  )

test(
  'with exactlyOnce, a handler may catch the error of an invalid output and send another',
  simulated(async scene => {
    await Promise.all([scene.topicWith('in', 3), scene.topicWith('out', 0), scene.topicWith('dead', 0)])
    const producer = new TransactionalProducer(scene.cluster, { transactionalId: 't' })
    const consumer = new GroupConsumer(scene.cluster, { ...source, topics: ['in'] })
    const loop = consumer.eachRecord(
      ({ offset }) =>
        producer
          .send(invalidRecords.invalid)
          .catch(() => producer.send({ topic: 'out', value: `${offset}` })),
      { exactlyOnce: producer, retries: 0, deadLetters: 'dead' },
    )
    await scene.waitFor(async () => (await scene.committed('g'))[0] === 3)
    await Promise.all([consumer.close(), loop])
    assert.deepEqual([await scene.values('out'), await deadKeys(scene)], [[...'012'], []])
  }),
)

for (const protocol of ['classic', 'consumer'] as const) {
  const consumerOf = (scene: Scene, options: Partial<GroupConsumerOptions> = {}) =>
    new GroupConsumer(scene.connect(), { ...source, topics: ['in'], protocol, ...options })

  for (const reader of ['poll', 'eachRecord'])
    test(
      `${reader} goes on when the group's ACL is back (${protocol} protocol)`,
      simulated(
        async scene => {
          await scene.topicWith('in', 3)
          const consumer = consumerOf(scene)
          const offsets: number[] = []
          const errors: unknown[] = []
          async function pollAll() {
            while (offsets.length < 13)
              for (const { offset } of await consumer
                .poll(100)
                .catch(error => (errors.push(error) ? [] : [])))
                offsets.push(offset)
          }
          const loop =
            reader === 'poll' ? pollAll() : consumer.eachRecord(({ offset }) => offsets.push(offset))
          await scene.waitFor(() => offsets.length === 3)
          const grant = await deny(scene.admin, worker, groupAccess)
          const producer = new Producer(scene.cluster)
          for (let i = 0; i < 10; i++) {
            await producer.send({ topic: 'in', value: 'x' })
            await scene.sleep(1_000)
            if (i === 5) await grant()
          }
          await scene.waitFor(() => offsets.length === 13)
          if (reader === 'poll') await consumer.commit()
          await Promise.all([consumer.close(), loop])
          assert.deepEqual([offsets, await scene.committed('g')], [[...offsets.keys()], [13]])
          if (reader === 'poll') assert.ok(errors.length > 0 && errors.length < 20, `${errors.length} errors`)
          else assert.ok(scene.hasWarned(/GROUP_AUTHORIZATION_FAILED/))
        },
        { settings: withAcls },
      ),
    )

  test(
    `eachRecord rejects at once if it never had access, and works once it has (${protocol} protocol)`,
    simulated(
      async scene => {
        await scene.topicWith('in', 1)
        const grant = await deny(scene.admin, worker, groupAccess)
        const consumer = consumerOf(scene)
        const refused = () =>
          assert.rejects(
            consumer.eachRecord(() => {}),
            /GROUP_AUTHORIZATION_FAILED/,
          )
        assert.ok((await scene.timeOf(refused)) < 3_000)
        await grant()
        await consumer.eachRecord(() => consumer.close())
        assert.deepEqual(await scene.committed('g'), [1])
      },
      { settings: withAcls },
    ),
  )

  test(
    `a consumer that cannot go on leaves its group (${protocol} protocol)`,
    simulated(async scene => {
      await scene.topicWith('in', 1)
      const consumer = consumerOf(scene, { onAssigned: () => Promise.reject(new Error('no database')) })
      await assert.rejects(consumer.poll(30_000), /no database/)
      await assert.rejects(consumer.poll(0), /no database/)
      await scene.sleep(1_000)
      assert.deepEqual((await scene.admin.describeConsumerGroups(['g']))[0].members, [])
    }),
  )
}
