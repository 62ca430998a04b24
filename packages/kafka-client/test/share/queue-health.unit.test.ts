import assert from 'node:assert/strict'
import { test } from 'node:test'
import { JobQueue } from '../../src/index.ts'
import { simulated } from '../simulated.ts'

const options = { groupId: 'q', topics: ['jobs'] }
const healthy = { isAlive: true, isReady: true, reason: null }

test(
  'a queue is ready from its join until it closes, also with failing jobs and without brokers',
  simulated(async scene => {
    await scene.topicWith('jobs', 3)
    const queue = new JobQueue(scene.connect(), options)
    assert.deepEqual(queue.health, {
      isAlive: true,
      isReady: false,
      reason: 'the queue has not joined its group yet',
    })
    const loop = queue.eachJob(() => Promise.reject(new Error('the database is down')))
    await scene.sleep(10_000)
    assert.deepEqual(queue.health, healthy)
    scene.world.partition([scene.brokers[0]!.host], ['10.0.9.2'], false)
    await scene.sleep(120_000)
    assert.deepEqual(queue.health, healthy)
    const closing = queue.close({ timeoutMs: 1_000 })
    assert.deepEqual(queue.health, { isAlive: true, isReady: false, reason: 'the queue is closing' })
    await Promise.all([closing, loop])
    assert.deepEqual(queue.health, { isAlive: false, isReady: false, reason: 'the queue is closed' })
  }),
)

for (const way of ['eachJob', 'for await'])
  test(
    `with ${way}, a long job fails the liveness only beyond maxJobMs`,
    simulated(async scene => {
      await scene.topicWith('jobs', 1)
      const limited = new JobQueue(scene.cluster, { ...options, maxJobMs: 20_000 })
      const unlimited = new JobQueue(scene.cluster, { ...options, groupId: 'other' })
      const work = () => scene.sleep(400_000)
      const loops = [limited, unlimited].map(async queue => {
        if (way === 'eachJob') await queue.eachJob(work)
        else for await (const _ of queue) await work()
      })
      await scene.sleep(15_000)
      assert.deepEqual(limited.health, healthy)
      await scene.sleep(380_000)
      assert.deepEqual([limited.health.isAlive, unlimited.health], [false, healthy])
      assert.match(limited.health.reason!, /jobs-0 at offset 0 has run for longer than maxJobMs \(20000\)/)
      await scene.sleep(15_000)
      assert.deepEqual(limited.health, healthy)
      await Promise.all([limited.close(), unlimited.close(), ...loops])
    }),
  )

test(
  'a queue whose loop has ended is not alive, until another loop begins',
  simulated(async scene => {
    await scene.topicWith('jobs', 2)
    const queue = new JobQueue(scene.cluster, options)
    await assert.rejects(queue.eachJob(() => {}, { deadLetters: 'missing' }))
    assert.equal(queue.health.isAlive, false)
    assert.match(queue.health.reason!, /the loop has ended: .*missing/)
    for await (const _ of queue) {
      assert.deepEqual(queue.health, healthy)
      break
    }
    assert.deepEqual(queue.health, { isAlive: false, isReady: false, reason: 'the loop has ended' })
  }),
)
