// Late records and new steps, across restarts and deployments.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { tumbling, type WindowOptions } from '../../src/index.ts'
import { holidayStage } from './holidays.ts'
import { hourMs } from './shop-stage.ts'
import { changelog, first, second, words } from './stage.ts'

async function counting(options: WindowOptions = {}) {
  const version = { options, takesLate: false, hasTotals: false }
  const stage = await holidayStage((application, report) => {
    const grouped = application.stream(words).groupByKey()
    const hours = grouped.window(tumbling('1h', version.options))
    hours
      .count('counts')
      .toStream()
      .peek(count => report(`${count}`))
    if (version.takesLate) hours.late('counts')
    if (version.hasTotals) grouped.count('totals')
  })
  const { manage, at, feed } = stage
  return {
    ...stage,
    version,
    hit: (...hours: number[]) => feed(...hours.map(hour => at((hour - 100) * hourMs))),
    offset: async () => (await manage(admin => admin.listConsumerGroupOffsets('app')))[0]!,
  }
}

test('an old window goes on counting on another machine', async () => {
  const { run, hit, results, warnings } = await counting()
  const instance = await run(first)
  await hit(0, 90)
  await hit(91)
  await instance.stop()
  await run(second)
  await hit(0)
  assert.deepEqual([results, warnings], [['1', '1', '1', '2'], []])
})

for (const next of [{}, { grace: '5d' }] as const)
  test(`a window that is gone does not start again after a deployment with ${JSON.stringify(next)}`, async () => {
    const { run, hit, results, version } = await counting({ grace: 0 })
    const instance = await run(first)
    await hit(0, 90)
    await hit(91)
    await instance.stop()
    version.options = next
    await run(second)
    await hit(0, 95, 91)
    assert.deepEqual(results, ['1', '1', '1', '1', '2'])
  })

test('without the note of the windows that are gone, as after release 0.7, only two minutes count as complete', async () => {
  const { run, hit, results, version, offset, manage } = await counting({ grace: '2m' })
  const instance = await run(first)
  await hit(0, 90)
  await hit(91)
  await instance.stop()
  const committed = await offset()
  const metadata = JSON.stringify({ ...JSON.parse(committed.metadata!), 'counts gone': undefined })
  await manage(admin => admin.alterConsumerGroupOffsets('app', [{ ...committed, metadata }]))
  version.options = {}
  await run(second)
  await hit(0, 95, 90)
  assert.deepEqual(results, ['1', '1', '1', '1', '2'])
})

test('a window that retention has deleted from the changelog does not start again', async () => {
  const { run, hit, results, limitRetention, expire } = await counting()
  await limitRetention(changelog)
  const instance = await run(first)
  await hit(0)
  await expire(changelog)
  await hit(90)
  await instance.stop()
  await run(second)
  await hit(0)
  assert.deepEqual(results, ['1', '1'])
})

test('late records are committed for the monitor, and their warning names the step and both cures, but no clock', async () => {
  const { run, hit, warnings, offset } = await counting({ grace: 0 })
  const instance = await run(first)
  await hit(0, 1, 2, 3, 0, 2)
  await instance.stop()
  await run(second)
  await hit(1)
  const notes = JSON.parse((await offset()).metadata!)
  assert.deepEqual([notes['late:counts:records'], notes['late:counts:by']], [3, 3 * hourMs])
  assert.match(warnings[0]!, /3 h behind step counts.* longer grace.* untilEnd/)
  assert.doesNotMatch(warnings.join(), /clock/)
})

test('late records that the program takes raise no alert', async () => {
  const { run, hit, version, offset, warnings } = await counting()
  version.takesLate = true
  await run(first)
  await hit(3, 0)
  assert.doesNotMatch((await offset()).metadata!, /"late:/)
  assert.deepEqual(warnings, [])
})

test('a step that a deployment adds says once that it starts empty', async () => {
  const { run, hit, version, warnings } = await counting()
  for (const hasTotals of [false, true, true]) {
    version.hasTotals = hasTotals
    const instance = await run(first)
    await hit(0)
    await instance.stop()
  }
  assert.equal(warnings.length, 1)
  assert.match(
    warnings[0]!,
    /step 'totals' is new, and starts empty.*reset.sh with --application-id app --input-topics words/,
  )
})
