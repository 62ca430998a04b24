// An asynchronous step calls a service that is down, or rejects some records. In virtual time.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin } from '@vivarium/kafka-client'
import { during } from '../../../test-support/src/simulation/cluster.ts'
import type { CallOptions, StartOptions } from '../../src/index.ts'
import { first, others, setUp, words } from './stage.ts'

class Refusal extends Error {}

/** Each call takes 20 ms. Values that begin with `bad` always fail. */
async function calling(options: CallOptions, start: Partial<StartOptions> = {}, partitions = 1) {
  const service = { isDown: (_value: string) => false as boolean, calls: 0, running: 0, maxRunning: 0 }
  const stage = await setUp((application, report, process) => {
    const call = async (value: string) => {
      service.calls++
      service.maxRunning = Math.max(service.maxRunning, ++service.running)
      await process.pause(20)
      service.running--
      if (service.isDown(value)) throw new Error('connection refused')
      if (value.startsWith('bad')) throw new Refusal('400 Bad Request')
      return value
    }
    application.stream(words).mapValuesAsync(call, options).peek(report).to(others)
  }, partitions)
  const failed: string[] = []
  const onError: StartOptions['onError'] = ({ record }) => {
    failed.push(`${record.value}`)
    return 'skip'
  }
  const instance = await stage.run(first, { guarantee: 'exactly-once', onError, ...start })
  await stage.world.until('it runs', 10_000, () => instance.tasks.running.size === partitions)
  return {
    ...stage,
    service,
    failed,
    instance,
    write: (values: readonly string[], partition = 0) =>
      stage.send(...values.map(value => ({ topic: words.name, partition, key: value, value }))),
    untilDone: (count: number, withinMs: number) =>
      stage.world.until(`${count} are done`, withinMs, () => stage.results.length + failed.length >= count),
    async committed(): Promise<string[]> {
      await stage.world.pass(1_500)
      return (await stage.recordsOf(others.name)).map(({ value }) => `${value}`)
    },
  }
}

const valuesOf = (count: number, isBad = (_i: number) => false) =>
  Array.from({ length: count }, (_, i) => `${isBad(i) ? 'bad' : 'good'} ${i}`)
const isGood = (value: string) => value.startsWith('good')

for (const [guarantee, outageMs] of [
  ['at-least-once', 3_000],
  ['exactly-once', 3_000],
  ['exactly-once', 120_000],
] as const)
  test(`with ${guarantee}, an outage of ${outageMs / 1000} s fails no record and repeats no result`, async () => {
    const stage = await calling({ circuitBreaker: true }, { guarantee })
    const { world, service, results, warnings } = stage
    const values = valuesOf(2_000)
    await stage.write(values)
    await world.until('some are done', 5_000, () => results.length > 500)
    service.isDown = () => true
    const before = service.calls
    await world.pass(outageMs)
    assert.ok(service.calls - before < (outageMs > 3_000 ? 1_600 : 400), `${service.calls - before} calls`)
    service.isDown = () => false
    await stage.untilDone(values.length, 3_000)
    assert.deepEqual([stage.failed, results, await stage.committed()], [[], values, values])
    assert.equal(service.maxRunning, 100)
    assert.equal(warnings.length, 2)
    assert.match(warnings[0]!, /^task 0_0 at step mapValuesAsync-1 paused, .*: connection refused$/)
    assert.match(warnings[1]!, /resumed after \d+ s/)
  })

test('the circuit breaker also waits out an outage if there is only one record', async () => {
  const { world, service, write, untilDone, results } = await calling({ circuitBreaker: true })
  service.isDown = () => true
  await write(['good'])
  await world.pass(10_000)
  service.isDown = () => false
  await untilDone(1, 1_500)
  assert.deepEqual(results, ['good'])
})

for (const [kind, options, isBad, withinMs] of [
  ['scattered bad records', {}, i => i % 97 === 3, 10_000],
  ['every other record bad', {}, i => i % 2 === 0, 30_000],
  ['a run of 500 bad records', {}, i => i >= 100 && i < 600, 20_000],
  ['bad records with a concurrency of 1', { concurrency: 1 }, i => i % 200 === 3, 30_000],
] satisfies [string, CallOptions, (i: number) => boolean, number][])
  test(`the circuit breaker gets past ${kind} long before its limit`, async () => {
    const stage = await calling({ circuitBreaker: true, ...options })
    const values = valuesOf(1_000, isBad)
    await stage.write(values)
    await stage.untilDone(values.length, withinMs)
    assert.deepEqual(
      stage.failed,
      values.filter(value => !isGood(value)),
    )
    assert.deepEqual(await stage.committed(), values.filter(isGood))
  })

test('if all records are bad, the task pauses only once, for maxPause, and still pauses for a later outage', async () => {
  const stage = await calling({ circuitBreaker: { maxPause: '10s' } })
  await stage.write(valuesOf(2_000, () => true))
  await stage.untilDone(2_000, 20_000)
  assert.match(stage.warnings.at(-1)!, /reached maxPause/)
  await stage.write(['good 1'])
  await stage.untilDone(2_001, 1_000)
  stage.service.isDown = () => true
  await stage.write(['good 2'])
  await stage.world.pass(5_000)
  stage.service.isDown = () => false
  assert.deepEqual(await stage.committed(), ['good 1', 'good 2'])
})

test('errors that are not an outage fail their records without a pause', async () => {
  const stage = await calling({ circuitBreaker: { isOutage: error => !(error instanceof Refusal) } })
  await stage.write(valuesOf(50, () => true))
  await stage.untilDone(50, 600)
  assert.deepEqual(stage.warnings, [])
})

test('while one task is paused, the others commit, and its own offsets and results stay uncommitted', async () => {
  const stage = await calling({ circuitBreaker: true }, {}, 2)
  const { world, admin, service, write, committed } = stage
  service.isDown = value => value === 'stuck'
  await write(['before', 'stuck'], 0)
  await world.pass(2_000)
  await write(['elsewhere'], 1)
  assert.deepEqual(await committed(), ['elsewhere'])
  await stage.instance.stop()
  const offsets = await during(world, 'the offsets', new Admin(admin).listConsumerGroupOffsets('app'))
  assert.equal(offsets.find(({ partition }) => partition === 0)?.offset ?? 0, 0)
  service.isDown = () => false
  await stage.run(first, { guarantee: 'exactly-once' })
  await world.pass(5_000)
  assert.deepEqual((await committed()).sort(), ['before', 'elsewhere', 'stuck'])
})

test('with exactly once, calls are in flight for most of the time', async () => {
  const { write, untilDone } = await calling({})
  await write(valuesOf(5_000))
  // Without any commit, 50 rounds of 100 calls take a second.
  await untilDone(5_000, 1_700)
})
