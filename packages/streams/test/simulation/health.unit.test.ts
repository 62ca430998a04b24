import assert from 'node:assert/strict'
import { test } from 'node:test'
import { during } from '../../../test-support/src/simulation/cluster.ts'
import { first, second, setUp, words } from './stage.ts'

const healthy = { isAlive: true, isReady: true, reason: null }

test('once started, an instance is ready during a pause, a rebalance and an outage, until it closes', async () => {
  const { world, site, run, resultOf } = await setUp((application, report) => {
    application
      .stream(words)
      .groupByKey()
      .count('counts')
      .toStream()
      .peek((count, key) => report(`${key} ${count}`))
  }, 2)
  const instance = await run(first)
  await resultOf('a')
  await world.until('it is ready', 10_000, () => instance.health.current.isReady)
  const staysHealthy = async (ms: number) => {
    for (let passedMs = 0; passedMs < ms; passedMs += 50) {
      assert.deepEqual(instance.health.current, healthy)
      await world.pass(50)
    }
  }
  instance.isPaused = true
  await staysHealthy(1_000)
  instance.isPaused = false
  await run(second)
  await staysHealthy(3_000)
  world.partition(
    site.cluster.brokers.map(({ host }) => host),
    [first],
    false,
  )
  await staysHealthy(60_000)
  const closing = instance.close()
  assert.deepEqual(instance.health.current, {
    isAlive: true,
    isReady: false,
    reason: 'the application is closing',
  })
  await world.pass(120_000)
  await during(world, 'it closes', closing)
  assert.deepEqual(instance.health.current, {
    isAlive: false,
    isReady: false,
    reason: 'the application is closed',
  })
})

test('an instance that an error has stopped is not alive, and names the error', async () => {
  const { world, run, send } = await setUp(application => {
    application.stream(words).peek(() => {
      throw new Error('no such customer')
    })
  })
  const instance = await run(first)
  await send({ topic: words.name, key: 'a', value: '' })
  await world.until('it has stopped', 10_000, () => !instance.health.current.isAlive)
  assert.match(instance.health.current.reason!, /has stopped: .*no such customer/)
})
