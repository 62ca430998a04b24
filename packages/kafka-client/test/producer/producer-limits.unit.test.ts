import assert from 'node:assert/strict'
import { test } from 'node:test'
import { BufferFullError, errorCodes, Producer } from '../../src/index.ts'
import { simulated } from '../simulated.ts'

test(
  'produce tells the partition, offset and timestamp of each record',
  simulated(async ({ cluster, admin }) => {
    await admin.createTopics([
      { name: 'a', partitions: 2 },
      { name: 'stamped', partitions: 1, configs: { 'message.timestamp.type': 'LogAppendTime' } },
    ])
    const producer = new Producer(cluster)
    await producer.send([{ topic: 'a', partition: 1, value: 'first' }])
    const written = await producer.produce(
      [1, 0, 1].map(partition => ({ topic: 'a', partition, value: 'x', timestampMs: 7 })),
    )
    assert.deepEqual(
      written,
      [
        [1, 1],
        [0, 0],
        [1, 2],
      ].map(([partition, offset]) => ({ topic: 'a', partition, offset, timestampMs: 7 })),
    )
    const [stamped] = await producer.produce([{ topic: 'stamped', value: 'x', timestampMs: 7 }])
    assert.ok(stamped!.timestampMs > 7)
    const send = (): Promise<void> => producer.send([])
    assert.equal(await send(), undefined)
  }),
)

for (const knowsTopic of [true, false])
  test(
    `a full buffer refuses records, and ready waits for room, ${knowsTopic ? 'with' : 'without'} metadata`,
    simulated(async scene => {
      await scene.topicWith('a', 0)
      const producer = new Producer(knowsTopic ? scene.cluster : scene.connect(), {
        maxBufferedBytes: 10_000,
      })
      const record = { topic: 'a', value: 'x'.repeat(1_000) }
      scene.brokers[0]!.kill()
      const sent: Promise<void>[] = []
      while (producer.bufferedBytes < 10_000) sent.push(producer.send([record]))
      await assert.rejects(producer.send([record]), BufferFullError)
      assert.throws(() => producer.add('a', 0, null, 'x', 0), BufferFullError)
      for (let i = 0; i < 30; i++) sent.push(producer.ready().then(() => producer.send([record])))
      await scene.sleep(2_000)
      assert.ok(producer.bufferedBytes < 12_000)
      scene.brokers[0]!.boot()
      await Promise.all(sent)
      assert.equal(producer.bufferedBytes, 0)
      assert.equal((await scene.read('a')).length, sent.length)
    }),
  )

test(
  'a producer without a limit warns once at 256 MB',
  simulated(async scene => {
    const producer = new Producer(scene.cluster)
    const value = Buffer.alloc(32 * 1024 * 1024 - 2_000)
    for (let i = 0; i < 9; i++) producer.add('a', i, null, value, 0)
    assert.deepEqual(scene.warnings, [])
    for (let i = 0; i < 3; i++) producer.add('a', 0, null, 'x', 0)
    producer.stop()
    assert.equal(scene.warnings.filter(warning => /256 MB.*producer\.ready/.test(warning)).length, 1)
  }),
)

test(
  'deliveryTimeoutMs and the timeout of close also hold while no broker has ever answered',
  simulated(async scene => {
    scene.brokers[0]!.kill()
    const producer = new Producer(scene.cluster, { deliveryTimeoutMs: 2_000 })
    const send = () => producer.send([{ topic: 'a', value: 'x' }])
    assert.equal(
      await scene.timeOf(() =>
        Promise.all([send(), send()].map(sent => assert.rejects(sent, /no broker is reachable/))),
      ),
      2_000,
    )
    const left = assert.rejects(send(), /was closed/)
    assert.equal(
      await scene.timeOf(() => assert.rejects(producer.close({ timeoutMs: 500 }), /bytes unacknowledged/)),
      500,
    )
    await left
  }),
)

test(
  'lingerMs gathers records, unless flush asks for them',
  simulated(async scene => {
    await scene.topicWith('a', 1)
    const producer = new Producer(scene.cluster, { lingerMs: 1_000 })
    const send = () => producer.send([{ topic: 'a', value: 'x' }])
    const bothMs = await scene.timeOf(() => Promise.all([send(), scene.sleep(600).then(send)]))
    assert.ok(bothMs >= 1_000 && bothMs < 1_300, `${bothMs} ms`)
    assert.ok(
      (await scene.timeOf(() => Promise.all([send(), scene.sleep(10).then(() => producer.flush())]))) < 300,
    )
  }),
)

test(
  'a lingering batch joins a request to its own broker, and keeps waiting if only another broker gets one',
  simulated(
    async scene => {
      await scene.admin.createTopics([{ name: 'a', partitions: 3, replicas: [[1], [1], [2]] }])
      const producer = new Producer(scene.cluster, { lingerMs: 1_000 })
      const sendAfter = (delayMs: number, partition: number) =>
        scene.timeOf(() =>
          scene.sleep(delayMs).then(() => producer.send([{ topic: 'a', partition, value: 'x' }])),
        )
      const timesMs = await Promise.all([sendAfter(0, 0), sendAfter(600, 1), sendAfter(600, 2)])
      assert.equal(timesMs[1], timesMs[0])
      assert.ok(timesMs[0] < 1_300 && timesMs[2] >= 1_600, `${timesMs} ms`)
    },
    { brokers: 2 },
  ),
)

test(
  'lingering batches do not take the place of a batch that is due',
  simulated(async scene => {
    await scene.admin.createTopics([{ name: 'a', partitions: 2 }])
    const producer = new Producer(scene.cluster, { lingerMs: 1_000, maxRequestBytes: 1_010_000 })
    const written: number[] = []
    const send = async (partition: number, bytes: number) => {
      await producer.send([{ topic: 'a', partition, value: Buffer.alloc(bytes) }])
      written.push(partition)
    }
    await Promise.all([send(0, 20_000), scene.sleep(500).then(() => send(1, 1_000_000))])
    assert.deepEqual(written, [1, 0])
  }),
)

test(
  'keys go to the partitions that librdkafka or the program chooses',
  simulated(async scene => {
    await scene.admin.createTopics([{ name: 'a', partitions: 7 }])
    // 0xcbf43926 is the CRC-32 of this key.
    const record = { topic: 'a', key: '123456789', value: 'x' }
    const [like] = await new Producer(scene.cluster, { partitioner: 'consistent_random' }).produce([record])
    assert.equal(like!.partition, 0xcbf43926 % 7)
    const producer = new Producer(scene.cluster, {
      partitioner: ({ value }, { length }) => (value === 'wrong' ? length : length - 1),
    })
    assert.equal((await producer.produce([record]))[0]!.partition, 6)
    await assert.rejects(
      producer.send([record, { topic: 'a', value: 'wrong' }]),
      /returned the number 7 for a, which has 7/,
    )
    assert.equal((await scene.read('a')).length, 2)
  }),
)

test(
  'records without a key avoid partitions without a leader',
  simulated(
    async scene => {
      await scene.admin.createTopics([{ name: 'a', partitions: 2, replicas: [[1], [2]] }])
      scene.brokers[1]!.kill()
      await scene.waitFor(async () => (await scene.admin.describeTopics(['a']))[0]!.partitions[1]!.leader < 0)
      const written = await new Producer(scene.cluster).produce(
        [...'abcd'].map(value => ({ topic: 'a', value })),
      )
      assert.deepEqual(
        written.map(({ partition }) => partition),
        [0, 0, 0, 0],
      )
    },
    { brokers: 2 },
  ),
)

test(
  'a record above the request limit of its broker is refused, and the others are written once',
  simulated(
    async scene => {
      await scene.topicWith('a', 0)
      const producer = new Producer(scene.cluster)
      const send = (value: string) => producer.send([{ topic: 'a', value }])
      const isTooLarge = {
        code: errorCodes.MESSAGE_TOO_LARGE,
        message: /socket.request.max.bytes of broker 1 is 50000/,
      }
      const tookMs = await scene.timeOf(() =>
        Promise.all([send('before'), assert.rejects(send('x'.repeat(60_000)), isTooLarge), send('after')]),
      )
      assert.ok(tookMs < 2_000, `${tookMs} ms`)
      assert.deepEqual(await scene.values('a'), ['before', 'after'])
      const limited = new Producer(scene.cluster, { maxRequestBytes: 1_000 })
      await assert.rejects(
        limited.send([{ topic: 'a', value: 'x'.repeat(1_000) }]),
        /maxRequestBytes is 1000/,
      )
      await limited.send(Array.from({ length: 20 }, () => ({ topic: 'a', value: 'x'.repeat(200) })))
    },
    { settings: { 'socket.request.max.bytes': 50_000 } },
  ),
)
