import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorCode } from '@vivarium/kafka-protocol'
import { during } from '../../../test-support/src/simulation/cluster.ts'
import { clusterWithOrders } from './orders.ts'

/** Starts a cluster in which a method of the leader's log throws `error`. */
async function sceneWithFailing(method: 'verify' | 'retain', error: Error) {
  const { world, cluster, client } = await clusterWithOrders(1, [[1, 2]], {
    'log.initial.task.delay.ms': 1_000,
    'log.retention.ms': -1,
  })
  const write = () => during(world, 'a record is written', client.write(1, 'orders', 0, 'x'))
  await world.pass(200)
  await write()
  // The spot check of the follower's read also verifies the log, so it has to be over first.
  await world.pass(2_500)
  const broker = cluster.brokers[0]!.broker!
  const calls = { count: 0 }
  const fail = () => {
    calls.count++
    throw error
  }
  const { log } = broker.replicas.partition('orders', 0)!
  if (method === 'verify') log.verify = async () => fail()
  else log.retain = fail
  return { world, broker, calls, write }
}

for (const [task, method] of [
  ['scrubbing', 'verify'],
  ['retention', 'retain'],
] as const) {
  test(`a bug in ${task} fails the simulation, stops only that task, and is reported`, async () => {
    const { world, broker, calls, write } = await sceneWithFailing(method, new TypeError('planted'))
    await assert.rejects(world.pass(5_000), /of broker 1 has hit a bug: TypeError: planted/)
    await world.pass(5_000)
    assert.equal(calls.count, 1)
    assert.match(broker.problems().join(), /has hit a bug \(TypeError: planted\)/)
    assert.equal(await write(), errorCode.NONE)
  })

  test(`${task} is retried after an operational error`, async () => {
    const { world, broker, calls } = await sceneWithFailing(method, new Error('too many open files'))
    await world.until('the task has run again', 10_000, () => calls.count > 1)
    assert.equal(broker.tasks.bugs.byTask.size, 0)
  })
}

test('a periodic task keeps running after operational errors, but stops at its first bug', async () => {
  const { world, cluster } = await clusterWithOrders(1, [[1]])
  let runs = 0
  cluster.brokers[0]!.broker!.tasks.every('Counting', 100, () => {
    throw ++runs < 3 ? new Error('timed out') : new RangeError('planted')
  })
  await assert.rejects(world.pass(1_000), /"Counting" of broker 1/)
  await world.pass(1_000)
  assert.equal(runs, 3)
})
