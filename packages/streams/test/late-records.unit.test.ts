import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type App, app, hopping, session, testDriver, text, topic, tumbling } from '../src/index.ts'
import { maxOverdueRows } from '../src/operators/window-retention.ts'
import { SourceTime } from '../src/time/source-time.ts'

const hits = topic('hits', { value: text })
const minuteMs = 60_000
const hourMs = 60 * minuteMs
const dayMs = 24 * hourMs

/** Drives an application with one table of windows. */
function driven(build: (application: App) => ReturnType<ReturnType<typeof hourly>['count']>) {
  const application = app('logs')
  const table = build(application)
  const driver = testDriver(application)
  return {
    driver,
    hit: (atMs: number, key = 'tea') => driver.send(hits, key, '', atMs),
    countAt: (atMs: number, key = 'tea') => driver.table(table).get(key, { atMs }),
  }
}

function hourly(application: App, windows = tumbling('1h')) {
  return application.stream(hits).groupByKey().window(windows)
}

for (const windows of [tumbling('1h'), hopping('2h', '1h')])
  test(`${windows.type} windows count the files of three hosts that are loaded one after another`, () => {
    const { driver, hit, countAt } = driven(application => hourly(application, windows).count('counts'))
    for (let host = 0; host < 3; host++) {
      for (let ms = 0; ms < 2 * dayMs; ms += 15 * minuteMs) hit(ms)
      driver.restart()
    }
    assert.equal(driver.dropped.late, 0)
    assert.equal(countAt(5 * hourMs), (12 * windows.sizeMs) / hourMs)
  })

test('a window takes records until a week after its end, and does not start again after that', () => {
  const { driver, hit, countAt } = driven(application => hourly(application).count('counts'))
  hit(0)
  hit(7 * dayMs + hourMs - 1)
  hit(0)
  assert.equal(countAt(0), 2)
  hit(8 * dayMs)
  driver.restart()
  hit(0)
  assert.deepEqual([driver.dropped.late, countAt(0)], [1, null])
})

const choices: Record<string, Parameters<typeof driven>[0]> = {
  'a grace period': application => hourly(application, tumbling('1h', { grace: '2m' })).count('counts'),
  'final results': application => hourly(application, tumbling('1h', { emit: 'close' })).count('counts'),
  sessions: application =>
    application.stream(hits).groupByKey().window(session('1m')).count('counts') as never,
  'a stream of late records': application => {
    const hours = hourly(application)
    const counts = hours.count('counts')
    hours.late('counts')
    return counts
  },
}
for (const [choice, build] of Object.entries(choices))
  test(`with ${choice}, a record is late after two minutes`, () => {
    const { driver, hit } = driven(build)
    hit(hourMs + 2 * minuteMs)
    hit(0)
    assert.equal(driver.dropped.late, 1)
  })

for (const keep of [0, '1d'] as const)
  test(`with too many rows, the oldest windows close early, but none within keep: ${keep} or two minutes`, () => {
    const { driver, hit, countAt } = driven(application =>
      hourly(application, tumbling('1h', { keep })).count('counts'),
    )
    hit(0)
    for (let key = 0; key <= maxOverdueRows; key++) hit(hourMs, `${key}`)
    hit(2 * hourMs)
    assert.deepEqual(
      [countAt(0), countAt(hourMs, '7')],
      [1, 1],
      'the large window is within its grace period',
    )
    hit(5 * hourMs)
    driver.restart()
    for (const [atMs, key] of [
      [0, 'tea'],
      [hourMs, '7'],
      [2 * hourMs, 'tea'],
    ] as const)
      hit(atMs, key)
    const counts = [countAt(0), countAt(hourMs, '7'), countAt(2 * hourMs)]
    assert.deepEqual([driver.dropped.late, counts], keep === 0 ? [2, [null, null, 2]] : [0, [2, 2, 2]])
  })

test('a join of windows drops a late update whose partner is gone, instead of replacing its result', () => {
  const application = app('logs')
  const grouped = application.stream(hits).groupByKey()
  const brief = grouped.window(tumbling('1h', { grace: 0 })).count('brief')
  const results: string[] = []
  grouped
    .window(tumbling('1h'))
    .count('patient')
    .leftJoin(brief, (all, punctual) => `${all} ${punctual}`)
    .toStream()
    .peek((result, { start }) => void (start === 0 && results.push(result!)))
  const driver = testDriver(application)
  for (const atMs of [0, 5 * hourMs]) driver.send(hits, 'tea', '', atMs)
  driver.restart()
  driver.send(hits, 'tea', '', 0)
  assert.deepEqual([results, driver.dropped.late], [['1 1'], 2])
})

test('the step between two records of a file is no jump, although the next file has records before it', () => {
  const times = new SourceTime()
  for (let host = 0; host < 2; host++)
    for (let offset = 0; offset < 96; offset++)
      times.takeOrdinary({ topic: 'hits', partition: 0, offset, timestampMs: offset * 15 * minuteMs })
  assert.equal(times.jump, null)
})
