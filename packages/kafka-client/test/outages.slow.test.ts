import assert from 'node:assert/strict'
import { test } from 'node:test'
import { messageWithCauses, stackWithCauses } from '../src/common/error-text.ts'
import {
  GroupConsumer,
  JobQueue,
  NonRetriableError,
  type ProcessingOptions,
  Producer,
  TransactionalProducer,
} from '../src/index.ts'
import { type Scene, simulated } from './simulated.ts'

const fetchFailed = () => new TypeError('fetch failed', { cause: new Error('connect ECONNREFUSED') })
const numbers = (count: number) => Array.from({ length: count }, (_, i) => `${i}`)

/** Starts a consumer that saves records in a database, which refuses values that begin with "bad". */
async function startService(scene: Scene, partitions: number, options: ProcessingOptions) {
  await scene.admin.createTopics([
    { name: 'orders', partitions },
    { name: 'dead', partitions: 1 },
    { name: 'copies', partitions: 1 },
  ])
  const producer = new Producer(scene.cluster)
  const consumer = new GroupConsumer(scene.cluster, {
    groupId: 'g',
    topics: ['orders'],
    startAt: 'earliest',
    fetchMaxWaitMs: 900,
  })
  let running = 0
  const service = {
    consumer,
    isDown: false,
    saved: [] as string[],
    calls: 0,
    maxRunning: 0,
    send: (values: string[], key: string | null = null) =>
      producer.send(values.map((value, i) => ({ topic: 'orders', partition: i % partitions, key, value }))),
  }
  void consumer.eachRecord(
    async ({ value }) => {
      service.calls++
      service.maxRunning = Math.max(service.maxRunning, ++running)
      await scene.sleep(5)
      running--
      if (`${value}` === 'skipped') return
      if (`${value}` === 'invalid') throw new NonRetriableError('invalid')
      if (service.isDown || `${value}`.startsWith('bad')) throw fetchFailed()
      service.saved.push(`${value}`)
      await options.exactlyOnce?.send({ topic: 'copies', value })
    },
    { deadLetters: 'dead', ...options },
  )
  return service
}

const quick = { circuitBreaker: true, retries: 1, retryBackoffMs: 50 }

test(
  'partitions that wait for a retry do not block the others, and retries respect the concurrency',
  simulated(async scene => {
    const service = await startService(scene, 24, {})
    await service.send(Array(10).fill('bad'))
    await scene.waitFor(() => service.calls === 10)
    await service.send(numbers(24 * 250))
    await scene.waitFor(() => service.saved.length === 14 * 250, 4_000)
    assert.equal(service.maxRunning, 10)
  }),
)

test(
  'an outage of ten minutes makes no dead letter, few calls and few warnings',
  simulated(
    async scene => {
      const service = await startService(scene, 12, { circuitBreaker: true })
      service.isDown = true
      await service.send(numbers(1_000))
      await scene.sleep(600_000)
      assert.ok(service.calls < 1_300, `${service.calls} calls`)
      assert.ok(scene.warnings.length < 100, `${scene.warnings.length} warnings`)
      service.isDown = false
      await scene.waitFor(() => service.saved.length >= 1_000, 3_000)
      assert.deepEqual(service.saved.sort(), numbers(1_000).sort())
      assert.deepEqual(await scene.values('dead'), [])
      assert.ok(scene.hasWarned(/paused, because all calls fail: fetch failed: connect ECONNREFUSED/))
      assert.ok(scene.hasWarned(/resumed after \d+ s/))
    },
    { timeoutMs: 700_000 },
  ),
)

for (const isExactlyOnce of [false, true])
  test(
    `bad records of a single partition become dead letters after an outage (exactlyOnce: ${isExactlyOnce})`,
    simulated(async scene => {
      const exactlyOnce = new TransactionalProducer(scene.cluster, { transactionalId: 't' })
      const service = await startService(scene, 1, { ...quick, ...(isExactlyOnce && { exactlyOnce }) })
      service.isDown = true
      await service.send(['a', 'invalid', 'bad1', 'bad2'])
      await scene.sleep(10_000)
      assert.deepEqual(await scene.values('dead'), [])
      service.isDown = false
      await scene.sleep(5_000)
      await service.send(['b'])
      await scene.waitFor(async () => (await scene.committed('g'))[0] === 5)
      assert.deepEqual(await scene.values('dead'), ['invalid', 'bad1', 'bad2'])
      assert.deepEqual(isExactlyOnce ? await scene.values('copies') : service.saved, ['a', 'b'])
    }),
  )

test(
  'a probe never overtakes a record with the same key',
  simulated(async scene => {
    const service = await startService(scene, 1, quick)
    await service.send(['bad', 'second of ann'], 'ann')
    await scene.sleep(5_000)
    await service.send(['first of bob'], 'bob')
    await scene.waitFor(() => service.saved.length === 2)
    assert.deepEqual(service.saved, ['first of bob', 'second of ann'])
    assert.ok(scene.hasWarned(/orders-0 at offset 0 blocks its partition.*healthCheck/))
    assert.ok(scene.hasWarned(/orders-0 at offset 2 was processed out of order.*healthCheck/))
  }),
)

test(
  'with a health check, a lone bad record becomes a dead letter, even if the first check hangs',
  simulated(async scene => {
    let checks = 0
    const healthCheck = () => (checks++ === 0 ? new Promise(() => {}) : undefined)
    const service = await startService(scene, 1, { ...quick, circuitBreaker: { healthCheck } })
    await service.send(['bad'])
    await scene.waitFor(async () => (await scene.values('dead')).length === 1)
    assert.ok(scene.hasWarned(/health check has not answered/))
  }),
)

for (const [way, fail] of Object.entries({
  'returns false': (): boolean => false,
  'returns the status 503': () => new Response(null, { status: 503 }),
  rejects: () => Promise.reject(fetchFailed()),
}))
  test(
    `while the health check ${way}, skipped records do not end the outage`,
    simulated(async scene => {
      const service = await startService(scene, 2, { ...quick, circuitBreaker: { healthCheck: fail } })
      service.isDown = true
      for (const value of numbers(20)) {
        await service.send([value, 'skipped'])
        await scene.sleep(300)
      }
      // The waiting record probes too, so a broken check cannot prolong the outage.
      service.isDown = false
      await scene.waitFor(() => service.saved.length === 20)
      assert.deepEqual(service.saved, numbers(20))
    }),
  )

for (const circuitBreaker of [{ maxPause: '3s' } as const, { isOutage: () => false }])
  test(
    `with ${Object.keys(circuitBreaker)}, records can fail although no call succeeds`,
    simulated(async scene => {
      const service = await startService(scene, 1, { ...quick, circuitBreaker })
      await service.send(['bad1', 'bad2'])
      await scene.waitFor(async () => (await scene.values('dead')).length === 2)
    }),
  )

test(
  'a consumer closes at once during an outage, and commits no held record',
  simulated(async scene => {
    const service = await startService(scene, 1, quick)
    await service.send(['a', 'bad1', 'bad2'])
    await scene.waitFor(() => scene.hasWarned(/paused/))
    assert.ok((await scene.timeOf(() => service.consumer.close())) < 500)
    assert.deepEqual(await scene.committed('g'), [1])
  }),
)

test(
  'the logs and dead letters of consumers and queues have the stack and the causes',
  simulated(async scene => {
    const service = await startService(scene, 1, { retries: 0 })
    await service.send(['bad'])
    const queue = new JobQueue(scene.cluster, { groupId: 'q', topics: ['orders'], startAt: 'earliest' })
    void queue.eachJob(() => Promise.reject(fetchFailed()), { deadLetters: 'dead', retryBackoffMs: 1 })
    await scene.waitFor(async () => (await scene.read('dead')).length === 2)
    const stack = /TypeError: fetch failed\n +at fetchFailed.*Caused by: Error: connect ECONNREFUSED/s
    for (const letter of await scene.read('dead')) {
      const headers = new Map(letter.headers)
      assert.equal(`${headers.get('__dlq.errors.message')}`, 'fetch failed: connect ECONNREFUSED')
      assert.match(`${headers.get('__dlq.errors.stacktrace')}`, stack)
    }
    for (const subject of ['attempt 1 with the record', 'attempt 1 with the job'])
      assert.match(scene.warnings.find(warning => warning.includes(subject))!, stack)
  }),
)

test('the description of a huge or circular error is bounded, and keeps the root cause', () => {
  const root = new Error('disk full')
  const error = new Error('x'.repeat(100_000), { cause: new AggregateError([root]) })
  root.cause = error
  assert.match(messageWithCauses(error), /^x{900,1000}…: disk full$/)
  assert.match(stackWithCauses(error), /Caused by: Error: disk full/)
  assert.ok(stackWithCauses(error).length <= 8_000)
})

test('a cause that is not an error is described once, and without a stack', () => {
  const error = new Error('the query has failed', { cause: { code: '57P01' } })
  assert.equal(stackWithCauses(error), `${error.stack}\nCaused by: { code: '57P01' }`)
})

test(
  'a successful probe commits no offset beyond the held record',
  simulated(async scene => {
    await scene.topicWith('orders', 3)
    const consumer = new GroupConsumer(scene.cluster, {
      groupId: 'g',
      topics: ['orders'],
      startAt: 'earliest',
    })
    let hasProbed = false
    void consumer.eachRecord(async ({ offset }) => {
      if (offset === 2) hasProbed = true
      if (offset !== 1) return
      if (!hasProbed) throw fetchFailed()
      await scene.sleep(60_000)
    }, quick)
    await scene.waitFor(() => hasProbed)
    await scene.sleep(6_000)
    assert.deepEqual(await scene.committed('g'), [1])
  }),
)
