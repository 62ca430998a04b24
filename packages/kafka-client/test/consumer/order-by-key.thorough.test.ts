import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  type Attempt,
  GroupConsumer,
  type GroupConsumerOptions,
  type ProcessingOptions,
  Producer,
  TransactionalProducer,
} from '../../src/index.ts'
import { type Scene, simulated } from '../simulated.ts'

const topic = 'orders'
const range = (count: number) => Array.from({ length: count }, (_, i) => i)

async function write(scene: Scene, count: number, keyOf: (id: number) => string | null, partitions = 1) {
  await scene.admin.createTopics([
    { name: topic, partitions },
    { name: 'dead', partitions: 1 },
  ])
  await new Producer(scene.cluster).send(range(count).map(id => ({ topic, key: keyOf(id), value: `${id}` })))
}

/** Runs consumers, and checks that the calls of one key never overlap. */
class Calls {
  readonly done: number[] = []
  mostRunning = 0
  readonly #scene: Scene
  readonly #running = new Set<string>()
  readonly #overlaps: string[] = []

  constructor(scene: Scene) {
    this.#scene = scene
  }

  start(
    work: (id: number, attempt: Attempt) => unknown,
    options: ProcessingOptions = {},
    consumerOptions: Partial<GroupConsumerOptions> = {},
  ) {
    const consumer = new GroupConsumer(this.#scene.connect(), {
      groupId: 'g',
      topics: [topic],
      ...consumerOptions,
    })
    const loop = consumer.eachRecord(
      async ({ key, value }, attempt) => {
        const name = `${key ?? value}`
        if (this.#running.has(name)) this.#overlaps.push(name)
        this.mostRunning = Math.max(this.mostRunning, this.#running.add(name).size)
        try {
          await work(Number(value), attempt)
          this.done.push(Number(value))
        } finally {
          this.#running.delete(name)
        }
      },
      { orderBy: 'key', ...options },
    )
    const close = async (timeoutMs?: number) => {
      await Promise.all([consumer.close(timeoutMs === undefined ? {} : { timeoutMs }), loop])
    }
    return { consumer, loop, close }
  }

  /** Waits for these records, and checks that each was processed once, and in the order of its key. */
  async expectOnce(ids: readonly number[], keyOf: (id: number) => unknown): Promise<void> {
    await this.#scene.waitFor(() => this.done.length >= ids.length, 300_000)
    await this.#scene.sleep(2_000)
    assert.deepEqual(this.#overlaps, [])
    assert.deepEqual(Map.groupBy(this.done, keyOf), Map.groupBy(ids, keyOf))
  }
}

const outOf = (keys: number) => (id: number) => `${id % keys}`
const fail = () => {
  throw new Error('the query has failed')
}

test(
  'one partition with 1,000 keys and a handler of 50 ms does more than 1,500 records a second',
  simulated(async scene => {
    await write(scene, 6_000, outOf(1_000))
    const calls = new Calls(scene)
    calls.start(() => scene.sleep(50), { concurrency: 100 })
    await scene.waitFor(() => calls.done.length > 0)
    assert.ok((await scene.timeOf(() => scene.waitFor(() => calls.done.length === 6_000))) < 4_000)
    await calls.expectOnce(range(6_000), outOf(1_000))
    assert.deepEqual([calls.mostRunning, await scene.committed('g')], [100, [6_000]])
  }),
)

for (const [orderBy, mostRunning] of [
  ['key', 10],
  ['partition', 1],
] as const)
  test(
    `ordered by ${orderBy}, ${mostRunning} records without a key run at once`,
    simulated(async scene => {
      await write(scene, 50, () => null)
      const calls = new Calls(scene)
      calls.start(() => scene.sleep(50), { orderBy })
      await calls.expectOnce(range(50), id => id)
      assert.equal(calls.mostRunning, mostRunning)
    }),
  )

for (const [trouble, work] of Object.entries({
  slow: (scene: Scene) => scene.sleep(30_000),
  retrying: (_scene: Scene, { failures }: Attempt) => failures < 5 && fail(),
}))
  test(
    `a ${trouble} key holds up only itself, and no commit passes it`,
    simulated(async scene => {
      await write(scene, 30_000, outOf(100))
      const calls = new Calls(scene)
      calls.start((id, attempt) => id === 5 && work(scene, attempt), { concurrency: 2 })
      await scene.sleep(20_000)
      assert.deepEqual([calls.done.length, await scene.committed('g')], [29_700, [5]])
      await calls.expectOnce(range(30_000), outOf(100))
      assert.deepEqual(await scene.committed('g'), [30_000])
    }),
  )

test(
  'a hot key stops its partition at the bound of memory, and other partitions go on',
  simulated(async scene => {
    await scene.admin.createTopics([{ name: topic, partitions: 2 }])
    const producer = new Producer(scene.cluster)
    const keyOf = (id: number) => (id % 2 === 0 && id < 60_000 ? 'hot' : `${id}`)
    const send = (ids: number[], partition: number) =>
      producer.send(ids.map(id => ({ topic, partition, key: keyOf(id), value: `${id}` })))
    await send(range(60_000), 0)
    const calls = new Calls(scene)
    calls.start(id => id === 0 && scene.sleep(20_000))
    await scene.sleep(10_000)
    const passed = calls.done.length
    assert.ok(passed > 15_000 && passed < 17_000, `${passed} records have passed the hot key`)
    await send([60_000, 60_001], 1)
    await scene.sleep(2_000)
    assert.equal(calls.done.length, passed + 2)
    await calls.expectOnce(range(60_002), keyOf)
  }),
)

test(
  'a graceful close waits only for the running calls, and the next member repeats nothing',
  simulated(async scene => {
    const keyOf = (id: number) => (id % 3 === 0 ? 'hot' : `${id % 50}`)
    await write(scene, 3_000, keyOf)
    const calls = new Calls(scene)
    const first = calls.start(id => (id === 1 ? fail() : scene.sleep(50)))
    await scene.waitFor(() => calls.done.length > 1_000)
    assert.ok((await scene.timeOf(() => first.close())) < 1_000)
    assert.deepEqual(await scene.committed('g'), [1])
    calls.start(() => {})
    await calls.expectOnce(range(3_000), keyOf)
    const [last] = await scene.admin.listConsumerGroupOffsets('g')
    assert.deepEqual([last!.offset, last!.metadata ?? ''], [3_000, ''])
  }),
)

for (const terms of [{}, { assignor: 'cooperative-sticky' }, { protocol: 'consumer' }] as const)
  test(
    `rebalances repeat nothing, with ${JSON.stringify(terms)}`,
    simulated(async scene => {
      await write(scene, 4_000, outOf(40), 4)
      const calls = new Calls(scene)
      const start = () => calls.start(id => scene.sleep(id % 40 < 8 ? 300 : 20), {}, terms)
      const first = start()
      await scene.sleep(2_000)
      start()
      await scene.sleep(12_000)
      await first.close()
      await calls.expectOnce(range(4_000), outOf(40))
    }),
  )

test(
  'a pause starts no call, and repeats none',
  simulated(async scene => {
    await write(scene, 1_000, outOf(20))
    const calls = new Calls(scene)
    const { consumer } = calls.start(id => scene.sleep(id % 20 === 0 ? 500 : 20))
    for (const pauseMs of [10, 100, 2_000]) {
      await scene.sleep(500)
      consumer.pause()
      const before = calls.done.length
      await scene.sleep(pauseMs)
      assert.ok(calls.done.length <= before + 10)
      consumer.resume()
    }
    await calls.expectOnce(range(1_000), outOf(20))
  }),
)

test(
  'a seek back repeats the records that had overtaken a slow one, after that call has ended',
  simulated(async scene => {
    await write(scene, 100, outOf(10))
    const calls = new Calls(scene)
    let isSlow = true
    const { consumer } = calls.start(id => id === 0 && isSlow && scene.sleep(10_000))
    await scene.sleep(7_000)
    isSlow = false
    consumer.seek({ topic, partition: 0, offset: 0 })
    await scene.waitFor(() => calls.done.includes(0))
    calls.done.splice(0, calls.done.indexOf(0) + 1)
    await calls.expectOnce(range(100), outOf(10))
  }),
)

test(
  'a call that close has abandoned is repeated, and a reset of the offset repeats everything',
  simulated(async scene => {
    await write(scene, 100, outOf(10))
    const calls = new Calls(scene)
    const aborted = ({ signal }: Attempt) => new Promise((_, reject) => (signal.onabort = reject))
    const first = calls.start((id, attempt) => id === 3 && aborted(attempt))
    await scene.waitFor(() => calls.done.length === 90)
    await first.close(1_000)
    const [committed] = await scene.admin.listConsumerGroupOffsets('g')
    const second = calls.start(() => {})
    await calls.expectOnce(range(100), outOf(10))
    await second.close()
    // A tool that moves the offset may keep its metadata.
    await scene.admin.alterConsumerGroupOffsets('g', [{ ...committed!, offset: 0 }])
    calls.done.length = 0
    calls.start(() => {})
    await calls.expectOnce(range(100), outOf(10))
  }),
)

test(
  'a record that exhausts its retries ends the loop, or becomes a dead letter before its key goes on',
  simulated(async scene => {
    await write(scene, 100, outOf(10))
    const calls = new Calls(scene)
    const work = (id: number) => id === 13 && fail()
    await assert.rejects(calls.start(work, { retries: 2 }).loop, /orders-0 at offset 13 has failed 3 times/)
    assert.deepEqual([calls.done.length, await scene.committed('g')], [91, [13]])
    calls.start(work, { retries: 2, deadLetters: 'dead' })
    await calls.expectOnce(range(100).toSpliced(13, 1), outOf(10))
    assert.deepEqual([await scene.values('dead'), await scene.committed('g')], [['13'], [100]])
  }),
)

for (const hasHealthCheck of [true, false])
  test(
    `${hasHealthCheck ? 'with' : 'without'} a health check, a circuit breaker gives up only the bad records`,
    simulated(async scene => {
      await write(scene, 3_000, outOf(500))
      const calls = new Calls(scene)
      const bad = [7, 1_500, 2_999]
      let [isDown, callsWhileDown] = [false, 0]
      calls.start(
        async id => {
          await scene.sleep(20)
          if (isDown) callsWhileDown++
          if (isDown || bad.includes(id)) fail()
        },
        {
          retries: 2,
          retryBackoffMs: 100,
          deadLetters: 'dead',
          circuitBreaker: hasHealthCheck ? { healthCheck: () => !isDown } : true,
        },
      )
      await scene.waitFor(() => calls.done.length > 1_000)
      isDown = true
      await scene.sleep(10_000)
      callsWhileDown = 0
      await scene.sleep(120_000)
      assert.ok(callsWhileDown <= (hasHealthCheck ? 130 : 3_000), `${callsWhileDown} calls`)
      isDown = false
      await calls.expectOnce(
        range(3_000).filter(id => !bad.includes(id)),
        outOf(500),
      )
      await scene.sleep(10_000)
      assert.deepEqual((await scene.values('dead')).map(Number), bad)
    }),
  )

test(
  'while all calls fail, few further records are tried, until one succeeds',
  simulated(async scene => {
    await write(scene, 3_000, () => null)
    const calls = new Calls(scene)
    const tried = new Set<number>()
    let isDown = true
    calls.start(id => tried.add(id) && isDown && fail())
    await scene.sleep(10_000)
    assert.ok(tried.size > 500 && tried.size < 650, `${tried.size} records were tried`)
    isDown = false
    await scene.waitFor(() => tried.size === 3_000, 1_000)
    await calls.expectOnce(range(3_000), id => id)
  }),
)

test(
  'closing the client ends the loop, also while the circuit breaker holds all records back',
  simulated(async scene => {
    await write(scene, 1_000, () => null)
    const cluster = scene.connect()
    const consumer = new GroupConsumer(cluster, { groupId: 'g', topics: [topic] })
    const circuitBreaker = { healthCheck: () => false }
    const loop = consumer.eachRecord(fail, { orderBy: 'key', retries: 0, circuitBreaker })
    await scene.sleep(5_000)
    await Promise.all([assert.rejects(loop, /the client is closed/), cluster.close()])
  }),
)

test(
  'if the brokers allow little metadata, plain offsets are committed, with a warning',
  simulated(
    async scene => {
      await write(scene, 100, outOf(10))
      const calls = new Calls(scene)
      const { close } = calls.start(id => id === 13 && fail())
      await scene.waitFor(() => calls.done.length === 91)
      await close()
      assert.deepEqual(await scene.committed('g'), [13])
      assert.ok(scene.hasWarned(/raise the brokers' offset.metadata.max.bytes/))
    },
    { settings: { 'offset.metadata.max.bytes': 10 } },
  ),
)

test(
  'orderBy is refused with eachBatch, with exactlyOnce, and with another value',
  simulated(async ({ cluster }) => {
    const consumer = new GroupConsumer(cluster, { groupId: 'g', topics: [topic] })
    const exactlyOnce = new TransactionalProducer(cluster, { transactionalId: 't' })
    await assert.rejects(consumer.eachBatch(fail, { orderBy: 'key' }), /needs eachRecord/)
    await assert.rejects(consumer.eachRecord(fail, { orderBy: 'key', exactlyOnce }), /cannot be combined/)
    await assert.rejects(consumer.eachRecord(fail, { orderBy: 'keys' as never }), /takes partition or key/)
  }),
)

test(
  'thousands of failing keys in one partition do not hold up another partition',
  simulated(async scene => {
    await write(scene, 0, () => null, 2)
    const producer = new Producer(scene.cluster)
    const send = (partition: number, ids: number[]) =>
      producer.send(ids.map(id => ({ topic, partition, key: `${id}`, value: `${id}` })))
    await send(0, range(3_000))
    const calls = new Calls(scene)
    const { consumer } = calls.start(id => id < 3_000 && fail(), { concurrency: 100, deadLetters: 'dead' })
    await scene.sleep(4_000)
    await send(
      1,
      range(1_000).map(id => 3_000 + id),
    )
    await scene.waitFor(() => calls.done.length === 1_000, 5_000)
    await consumer.close()
  }),
)
