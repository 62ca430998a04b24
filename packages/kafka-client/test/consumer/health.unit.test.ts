import assert from 'node:assert/strict'
import { test } from 'node:test'
import { healNetwork } from '../../../test-support/src/simulation/faults.ts'
import { GroupConsumer, type ProcessingOptions, TransactionalProducer } from '../../src/index.ts'
import { type Scene, simulated } from '../simulated.ts'

const options = { groupId: 'g', topics: ['orders'], maxPollIntervalMs: 10_000 }
const healthy = { isAlive: true, isReady: true, reason: null }
const fail = () => {
  throw new Error('the database is down')
}

/** Cuts off the first client that a test connects. */
const cutOff = ({ world, brokers }: Scene) => world.partition([brokers[0]!.host], ['10.0.9.2'], false)

async function staysHealthy(scene: Scene, consumer: GroupConsumer, ms: number): Promise<void> {
  for (let passedMs = 0; passedMs < ms; passedMs += 100) {
    assert.deepEqual(consumer.health, healthy)
    await scene.sleep(100)
  }
}

test(
  'a consumer is ready from its start until it closes, also while idle, paused, rebalancing or without brokers',
  simulated(async scene => {
    await scene.topicWith('orders', 1)
    const consumer = new GroupConsumer(scene.connect(), options)
    cutOff(scene)
    const loop = consumer.eachRecord(() => {})
    await scene.sleep(20_000)
    const reason = 'the consumer has not joined its group yet'
    assert.deepEqual(consumer.health, { isAlive: true, isReady: false, reason })
    healNetwork(scene.world)
    await scene.waitFor(() => consumer.health.isReady, 60_000)
    await staysHealthy(scene, consumer, 20_000)
    consumer.pause()
    const other = new GroupConsumer(scene.cluster, options)
    void other.eachRecord(() => {})
    await staysHealthy(scene, consumer, 20_000)
    assert.deepEqual(other.health, healthy)
    cutOff(scene)
    await staysHealthy(scene, consumer, 120_000)
    const closing = consumer.close({ timeoutMs: 1_000 })
    assert.deepEqual(consumer.health, { isAlive: true, isReady: false, reason: 'the consumer is closing' })
    await Promise.all([closing, loop])
    assert.deepEqual(consumer.health, { isAlive: false, isReady: false, reason: 'the consumer is closed' })
  }),
)

for (const orderBy of ['partition', 'key'] as const) {
  test(
    `ordered by ${orderBy}, retries and an open circuit breaker are healthy`,
    simulated(async scene => {
      await scene.topicWith('orders', 3)
      const consumer = new GroupConsumer(scene.cluster, options)
      void consumer.eachRecord(fail, { orderBy, circuitBreaker: { healthCheck: () => false } })
      await scene.sleep(1_000)
      await staysHealthy(scene, consumer, 90_000)
    }),
  )

  test(
    `ordered by ${orderBy}, a consumer is not alive while a call exceeds maxPollIntervalMs`,
    simulated(async scene => {
      await scene.topicWith('orders', 1)
      const consumer = new GroupConsumer(scene.cluster, options)
      void consumer.eachRecord(() => scene.sleep(20_000), { orderBy })
      await scene.sleep(1_000)
      await staysHealthy(scene, consumer, 9_000)
      await scene.sleep(5_000)
      assert.equal(consumer.health.isAlive, false)
      assert.match(consumer.health.reason!, /orders-0 for longer than maxPollIntervalMs \(10000\)/)
      await scene.sleep(6_000)
      assert.deepEqual(consumer.health, healthy)
    }),
  )
}

for (const way of ['partition', 'key', 'exactlyOnce'] as const)
  test(
    `with ${way}, a record that fails during a long outage of the brokers leaves the consumer alive`,
    simulated(async scene => {
      await Promise.all([scene.topicWith('orders', 1), scene.topicWith('dead', 0)])
      const cluster = scene.connect()
      const consumer = new GroupConsumer(cluster, options)
      const terms: ProcessingOptions =
        way === 'exactlyOnce'
          ? { exactlyOnce: new TransactionalProducer(cluster, { transactionalId: 't' }) }
          : { orderBy: way }
      void consumer.eachRecord(
        () => {
          cutOff(scene)
          fail()
        },
        { ...terms, retries: 0, deadLetters: 'dead' },
      )
      await scene.sleep(2_000)
      await staysHealthy(scene, consumer, 200_000)
      healNetwork(scene.world)
      await scene.waitFor(async () => (await scene.values('dead')).length > 0, 120_000)
    }),
  )

test(
  'a consumer whose loop has ended is not alive, until the program reads again',
  simulated(async scene => {
    await scene.topicWith('orders', 1)
    const consumer = new GroupConsumer(scene.cluster, options)
    await assert.rejects(consumer.eachRecord(fail, { retries: 0 }))
    assert.equal(consumer.health.isAlive, false)
    assert.match(consumer.health.reason!, /the loop has ended: .*the database is down/)
    for await (const _ of consumer) {
      assert.deepEqual(consumer.health, healthy)
      break
    }
    assert.deepEqual(consumer.health, { isAlive: false, isReady: false, reason: 'the loop has ended' })
  }),
)

test(
  'a program that polls is not alive after the default of maxPollIntervalMs, and keeps its partitions',
  simulated(async scene => {
    await scene.topicWith('orders', 1)
    const consumer = new GroupConsumer(scene.cluster, { groupId: 'g', topics: ['orders'] })
    assert.equal((await consumer.poll(10_000)).length, 1)
    await staysHealthy(scene, consumer, 290_000)
    await scene.sleep(100_000)
    assert.deepEqual([consumer.health.isAlive, consumer.assignment.length], [false, 1])
    await consumer.poll(0)
    assert.deepEqual(consumer.health, healthy)
  }),
)
