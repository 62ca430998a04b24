import assert from 'node:assert/strict'
import { test } from 'node:test'
import { during } from '../../../test-support/src/simulation/cluster.ts'
import { type App, type StartOptions, type StreamsEvent, tumbling, within } from '../../src/index.ts'
import { Disk } from './disk.ts'
import { hourMs } from './shop-stage.ts'
import { first, others, second, setUp, words } from './stage.ts'

type Build = Parameters<typeof setUp>[0]
const untilEnd = true

function hourly(emit: 'update' | 'close'): Build {
  return (application, report) =>
    application
      .stream(words)
      .groupBy(word => word)
      .window(tumbling('1h', { grace: 0, emit }))
      .count('counts')
      .toStream()
      .peek((count, { start }) => report(`${start / hourMs}: ${count}`))
}

async function stageOf(build: Build) {
  const stage = await setUp(build, 2)
  const hit = (hour: number, topic = words.name) => ({
    topic,
    key: 'tea',
    value: 'tea',
    timestampMs: hour * hourMs,
  })
  return {
    ...stage,
    hit,
    load: (...hours: number[]) => stage.send(...hours.map(hour => hit(hour))),
    async runToEnd(options: Partial<StartOptions> = {}, address = first, disk = new Disk()) {
      const instance = await stage.run(address, { untilEnd, ...options }, disk)
      await during(stage.world, 'the end', instance.done)
    },
  }
}

for (const options of [{}, { guarantee: 'at-least-once', commitEvery: '1h' }, { commitEvery: '5m' }] as const)
  test(`a run counts unsorted input up to its end at the start, with ${JSON.stringify(options)}`, async () => {
    const { load, run, world, results } = await stageOf(hourly('close'))
    await load(900, 1, 2, 900, 1)
    const events: StreamsEvent[] = []
    const instance = await run(first, { untilEnd, ...options, onEvent: event => events.push(event) })
    await load(1, 3)
    await during(world, 'the end', instance.done)
    assert.deepEqual(results, ['1: 2', '2: 1', '900: 2'])
    const reports = events.filter(({ type }) => type === 'progress' || type === 'warning')
    assert.deepEqual(reports.at(-1), { type: 'progress', read: 5, total: 5, phase: 'done' })
    assert.ok(reports.every(({ type }) => type === 'progress'))
  })

test('a run on empty topics ends, and lets another one follow', async () => {
  const { load, runToEnd, results } = await stageOf(hourly('close'))
  await runToEnd()
  await load(1)
  await runToEnd()
  assert.deepEqual(results, ['1: 1'])
})

test('a run that was killed goes on to the same end', async () => {
  const { load, run, runToEnd, world, results } = await stageOf(hourly('close'))
  await load(2, 1)
  const killed = await run(first, { untilEnd })
  await world.until('its first commit', 10_000, () => killed.commits > 0)
  world.machine(first).kill()
  await load(1, 2)
  await runToEnd({}, second)
  assert.deepEqual(results, ['1: 1', '2: 1'])
})

test('after a run has closed windows, further input needs a reset or an option, and a repeated run emits nothing', async () => {
  const { load, run, runToEnd, results, warnings } = await stageOf(hourly('close'))
  await load(1)
  await runToEnd()
  await runToEnd()
  await load(1, 2)
  const refusal = /has closed its last windows.*application-reset.*tolerate: \['closed-windows'\]/
  await assert.rejects(run(first), refusal)
  await assert.rejects(run(first, { untilEnd }), refusal)
  await runToEnd({ tolerate: ['closed-windows'] })
  assert.deepEqual(results, ['1: 1', '2: 1'])
  assert.match(warnings.join(), /drops records as late/)
})

test('windows that emit updates stay open, so that runs can follow each other', async () => {
  const { load, runToEnd, results } = await stageOf(hourly('update'))
  for (const hours of [[900, 1], [1]]) {
    await load(...hours)
    await runToEnd()
  }
  assert.deepEqual(results, ['900: 1', '1: 1', '1: 2'])
})

test('a run and a live instance refuse to start beside each other', async () => {
  const { load, run, world, results } = await stageOf(hourly('close'))
  await load(1)
  const live = await run(first)
  await world.pass(3_000)
  await assert.rejects(run(second, { untilEnd }), /has running instances/)
  await live.stop()
  const bounded = await run(second, { untilEnd })
  bounded.isPaused = true
  await world.pass(3_000)
  await assert.rejects(run(first), /is running to the end of its input/)
  bounded.isPaused = false
  await during(world, 'the end', bounded.done)
  assert.deepEqual(results, ['1: 1'], 'the window that the live instance has left open')
})

test('an outer join finds partners in any order, and emits the unmatched records at the end', async () => {
  const { send, hit, runToEnd, results } = await stageOf((application, report) =>
    application
      .stream(words)
      .outerJoin('pairs', application.stream(others), within('1m'), (left, right) => `${left} ${right}`)
      .peek(report),
  )
  await send(hit(900), hit(1), hit(500, others.name), hit(1, others.name))
  await runToEnd()
  assert.deepEqual(results, ['tea tea', 'null tea', 'tea null'])
})

test('at the end, only the rows expire that are too old by the newest record', async () => {
  const { send, hit, runToEnd, results } = await stageOf((application, report) =>
    application
      .table(words, { expireAfter: '1d' })
      .toStream()
      .peek((value, key) => void (value === null && report(key))),
  )
  await send({ ...hit(99), key: 'new', partition: 0 }, { ...hit(1), key: 'old', partition: 1 })
  await runToEnd()
  assert.deepEqual(results, ['old'])
})

test('an application that reads its own output is refused', async () => {
  const { run } = await stageOf((application: App) => {
    application.stream(words).to(others)
    application.stream(others).peek(() => {})
  })
  await assert.rejects(run(first, { untilEnd }), /both writes and reads topic 'others'/)
})
