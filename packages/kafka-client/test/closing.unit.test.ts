// Every call after `close` settles, and work that was cut short never looks complete.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { avro, schemaRegistry } from '../src/formats/avro.ts'
import {
  ConnectionError,
  GroupConsumer,
  JobQueue,
  Producer,
  readTopics,
  TransactionalProducer,
  topic,
} from '../src/index.ts'
import { avroText, deny, FlakyRegistry, registryTroubles, withAcls } from './refusals.ts'
import { type Scene, simulated } from './simulated.ts'

const source = { groupId: 'g', topics: ['in'], startAt: 'earliest' } as const
const membersOf = async ({ admin }: Scene) => (await admin.describeConsumerGroups(['g']))[0].members

test(
  'eachRecord resolves quietly if the consumer was closed before',
  simulated(async scene => {
    await scene.topicWith('in', 1)
    const consumer = new GroupConsumer(scene.cluster, source)
    const closing = consumer.close({ timeoutMs: 20_000 })
    await consumer.eachRecord(() => assert.fail('the consumer is closed'))
    await closing
    await consumer.eachBatch(() => assert.fail('the consumer is closed'))
    assert.deepEqual(scene.warnings, [])
  }),
)

for (const isStarted of [true, false])
  for (const kind of ['eachRecord', 'exactlyOnce', 'eachJob'])
    test(
      `${kind} ends with the timeout of close, in an outage that begins ${isStarted ? 'after' : 'before'} its start`,
      simulated(async scene => {
        await Promise.all([scene.topicWith('in', 500), scene.topicWith('out', 0)])
        const client = scene.connect()
        const cutOff = () => scene.world.partition(['10.0.9.2'], [scene.brokers[0]!.host], false)
        if (!isStarted) cutOff()
        const reader = kind === 'eachJob' ? new JobQueue(client, source) : new GroupConsumer(client, source)
        const producer = new TransactionalProducer(client, { transactionalId: 't' })
        let calls = 0
        const handle = async () => {
          if (kind === 'exactlyOnce') await producer.send({ topic: 'out', value: 'x' })
          await scene.sleep(20)
          if (++calls === 50) cutOff()
        }
        const options = { deadLetters: 'out', ...(kind === 'exactlyOnce' && { exactlyOnce: producer }) }
        const loop =
          reader instanceof JobQueue ? reader.eachJob(handle, options) : reader.eachRecord(handle, options)
        await scene.sleep(12_000)
        const closingMs = await scene.timeOf(async () => {
          await Promise.all([reader.close({ timeoutMs: 5_000 }), loop])
          await producer.close()
        })
        assert.ok(closingMs <= 7_010, `it took ${closingMs} ms`)
        if (isStarted) assert.ok(scene.hasWarned(/may be (processed|delivered) again/))
      }),
    )

test(
  'closing the producer does not repeat an abort that has failed while the consumer was closing',
  simulated(async scene => {
    await Promise.all([scene.topicWith('in', 1), scene.topicWith('out', 0)])
    const client = scene.connect({ retryForMs: 3_000, requestTimeoutMs: 1_000, connectTimeoutMs: 500 })
    const consumer = new GroupConsumer(client, source)
    const producer = new TransactionalProducer(client, { transactionalId: 't' })
    const handle = async () => {
      await producer.send({ topic: 'out', value: 'x' })
      scene.world.partition(['10.0.9.2'], [scene.brokers[0]!.host], false)
    }
    const failing = assert.rejects(consumer.eachRecord(handle, { exactlyOnce: producer }), ConnectionError)
    await scene.sleep(10_000)
    await Promise.all([consumer.close({ timeoutMs: 20_000 }), failing])
    assert.equal(await scene.timeOf(() => producer.close()), 0)
    assert.ok(scene.hasWarned(/the brokers will abort it after its timeout/))
  }),
)

test(
  'a queue that waits for the schema registry can be closed',
  simulated(async scene => {
    using registry = new FlakyRegistry()
    registry.trouble = registryTroubles.overload
    await scene.topicWith('in', 0)
    await new Producer(scene.cluster).send({ topic: 'in', value: avroText(1, 'a') })
    const topics = [topic('in', { value: avro(schemaRegistry(registry.url), 'in-value', 'string') })]
    const queue = new JobQueue(scene.cluster, { ...source, topics })
    const loop = queue.eachJob(() => {})
    await scene.waitFor(() => scene.hasWarned(/503/))
    assert.ok((await scene.timeOf(() => Promise.all([queue.close(), loop]))) < 2_000)
  }),
)

for (const closesProducer of [true, false])
  test(
    `closing the ${closesProducer ? 'producer' : 'cluster'} waits until the broker has read the records with acks 0`,
    simulated(async scene => {
      await scene.topicWith('out', 0)
      const client = scene.connect()
      const producer = new Producer(client, { acks: 0 })
      await producer.send({ topic: 'out', value: 'first' })
      scene.brokers[0]!.machine.freeze()
      await producer.send({ topic: 'out', value: 'last' })
      void scene.sleep(500).then(() => scene.brokers[0]!.machine.thaw())
      assert.ok((await scene.timeOf(() => (closesProducer ? producer : client).close())) >= 500)
      await client.close()
      assert.deepEqual([await scene.values('out'), scene.warnings], [['first', 'last'], []])
    }),
  )

for (const access of [
  { resourceType: 'TOPIC', resourceName: 'in', operation: 'READ' },
  { resourceType: 'TOPIC', resourceName: 'in', operation: 'ALL' },
] as const)
  test(
    `a queue that is denied ${access.operation} leaves its group when close times out, so its successor starts at once`,
    simulated(
      async scene => {
        // Members share a single partition, so only several show whether the first member has left.
        await scene.admin.createTopics([{ name: 'in', partitions: 2 }])
        await new Producer(scene.cluster).send(
          [0, 1].map(partition => ({ topic: 'in', partition, value: 'x' })),
        )
        const options = { ...source, topics: ['in'] }
        const first = new JobQueue(scene.connect(), options)
        const { promise: denied, resolve } = Promise.withResolvers<void>()
        let hasJob = false
        const loop = first.eachJob(() => {
          hasJob = true
          return denied
        })
        await scene.waitFor(() => hasJob)
        await scene.sleep(1_000)
        await deny(scene.admin, '10.0.9.2', access)
        resolve()
        await scene.sleep(500)
        await Promise.all([first.close({ timeoutMs: 5_000 }), loop])
        // The program exits.
        scene.world.machine('10.0.9.2').kill()
        const successor = new JobQueue(scene.cluster, options)
        let jobs = 0
        const finishBoth = () => successor.eachJob(() => ++jobs === 2 && successor.close())
        assert.ok((await scene.timeOf(finishBoth)) < 5_000)
      },
      { settings: withAcls },
    ),
  )

test(
  'a queue that is not allowed to leave its group says so',
  simulated(
    async scene => {
      await scene.topicWith('in', 0)
      const queue = new JobQueue(scene.connect(), { ...source, topics: ['in'] })
      const loop = queue.eachJob(() => {})
      await scene.sleep(2_000)
      await deny(scene.admin, '10.0.9.2', {
        resourceType: 'GROUP',
        resourceName: source.groupId,
        operation: 'READ',
      })
      await Promise.all([queue.close(), loop])
      assert.ok(scene.hasWarned(/leaving group.*keeps its partitions until its session expires/))
    },
    { settings: withAcls },
  ),
)

test(
  'a producer refuses records during close, and writes the earlier ones',
  simulated(async scene => {
    await scene.topicWith('out', 0)
    const producer = new Producer(scene.connect())
    const sent = producer.send({ topic: 'out', value: 'early' })
    const closing = producer.close()
    assert.throws(() => producer.add('out', 0, null, 'late', 0), /the producer is closed/)
    await assert.rejects(producer.send({ topic: 'out', value: 'late' }), /the producer is closed/)
    await Promise.all([sent, closing])
    assert.deepEqual(await scene.values('out'), ['early'])
  }),
)

test(
  'reading until the end throws if the client is closed first',
  simulated(async scene => {
    await scene.topicWith('in', 1)
    await new Producer(scene.cluster).send({ topic: 'in', value: 'second batch' })
    const client = scene.connect()
    const options = { untilEnd: true, maxPartitionFetchBytes: 1 }
    await assert.rejects(async () => {
      for await (const _ of readTopics(client, [{ topic: 'in' }], options)) await client.close()
    }, /closed before the end of in/)
  }),
)

for (const protocol of ['classic', 'consumer'] as const) {
  const revocations: Record<string, (consumer: GroupConsumer) => Promise<void>> = {
    throws: () => Promise.reject(new Error('no database')),
    hangs: () => new Promise(() => {}),
    'closes the consumer': consumer => consumer.close(),
  }
  for (const [name, onRevoked] of Object.entries(revocations))
    test(
      `a consumer leaves its group at close, even if onRevoked ${name} (${protocol} protocol)`,
      simulated(async scene => {
        await scene.topicWith('in', 1)
        const consumer: GroupConsumer = new GroupConsumer(scene.connect(), {
          ...source,
          protocol,
          commitIntervalMs: 60_000,
          onRevoked: () => onRevoked(consumer),
        })
        await consumer.poll(30_000)
        await consumer.poll(0)
        await consumer.close({ timeoutMs: 1_000 })
        await scene.sleep(1_000)
        const isClean = name === 'closes the consumer'
        assert.deepEqual(await membersOf(scene), [])
        assert.equal((await scene.committed('g')).includes(1), isClean)
        assert.equal(scene.hasWarned(/may be processed again/), !isClean)
      }),
    )
}

test(
  'commit warns of the partitions that were lost before it, and lists them',
  simulated(async scene => {
    await scene.topicWith('in', 1)
    const consumer = new GroupConsumer(scene.connect(), {
      ...source,
      commits: false,
      maxPollIntervalMs: 1_000,
    })
    await consumer.poll(30_000)
    await scene.sleep(3_000)
    await consumer.commit()
    assert.deepEqual(consumer.lostPartitions, [{ topic: 'in', partition: 0 }])
    assert.ok(scene.hasWarned(/commit\(\) has left out in-0/))
    assert.equal((await consumer.poll(30_000)).length, 1)
    await consumer.commit()
    assert.deepEqual([consumer.lostPartitions, await scene.committed('g')], [[], [1]])
  }),
)

for (const kind of ['consumer', 'queue'])
  test(
    `closing a ${kind} from a timer that an earlier handler has set waits for the running handler`,
    simulated(async scene => {
      await scene.topicWith('in', 2)
      const reader =
        kind === 'queue' ? new JobQueue(scene.cluster, source) : new GroupConsumer(scene.cluster, source)
      const events: string[] = []
      const handle = async ({ offset }: { offset: number }) => {
        if (offset === 0)
          return void scene
            .sleep(1_000)
            .then(() => reader.close())
            .then(() => events.push('closed'))
        await scene.sleep(2_000)
        events.push('handled')
      }
      await (reader instanceof JobQueue ? reader.eachJob(handle) : reader.eachRecord(handle))
      await scene.waitFor(() => events.length === 2)
      assert.deepEqual(events, ['handled', 'closed'])
    }),
  )

test(
  'a handler that was synchronous for many records can still await close',
  simulated(async scene => {
    await scene.topicWith('in', 300)
    const consumer = new GroupConsumer(scene.cluster, source)
    await consumer.eachRecord(({ offset }) =>
      offset === 200 ? scene.sleep(10).then(() => consumer.close()) : null,
    )
    assert.deepEqual(await scene.committed('g'), [201])
  }),
)

for (const isNew of [true, false])
  test(
    `${isNew ? 'a new member' : 'a member that has committed'} closes at once while its group waits for a crashed member`,
    simulated(async scene => {
      await scene.topicWith('in', 3)
      const crashed = new GroupConsumer(scene.connect(), source)
      await scene.waitFor(() => crashed.assignment.length === 1)
      const earlier = isNew ? null : new GroupConsumer(scene.cluster, source)
      await scene.sleep(5_000)
      scene.world.partition(['10.0.9.2'], [scene.brokers[0]!.host], false)
      const newcomer = new GroupConsumer(scene.cluster, source)
      await scene.sleep(3_000)
      const memberCount = (await membersOf(scene)).length
      const closingMs = await scene.timeOf(() => (earlier ?? newcomer).close())
      assert.ok(closingMs < 1_000, `it took ${closingMs} ms`)
      assert.equal((await membersOf(scene)).length, memberCount - 1)
      assert.deepEqual(scene.warnings, [])
    }),
  )

test(
  'a member that closes while it rejoins still commits the partitions that it has kept',
  simulated(async scene => {
    await scene.topicWith('in', 3)
    const cooperative = { ...source, assignor: 'cooperative-sticky' } as const
    const consumer = new GroupConsumer(scene.cluster, cooperative)
    await scene.waitFor(() => consumer.assignment.length === 1)
    new GroupConsumer(scene.connect(), cooperative)
    await scene.sleep(5_000)
    scene.world.partition(['10.0.9.2'], [scene.brokers[0]!.host], false)
    new GroupConsumer(scene.cluster, cooperative)
    await scene.waitFor(() => consumer.groupMetadata === null)
    assert.equal((await consumer.poll(1_000)).length, 3)
    await consumer.poll(0)
    await consumer.close()
    assert.deepEqual(await scene.committed('g'), [3])
  }),
)
