// How watermarks pass through the steps of an application. simulation/watermarks.slow.test.ts adds partitions.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  type App,
  app,
  hopping,
  int64,
  type Stream,
  session,
  sliding,
  store,
  testDriver,
  text,
  topic,
  tumbling,
  windowStore,
  within,
} from '../src/index.ts'
import { Present } from '../src/time/present.ts'
import { StepClock } from '../src/time/step-clock.ts'

const left = topic('left', { value: text })
const right = topic('right', { value: text })
const out = topic('out', { value: text })

function drive(build: (application: App) => Stream<string, string>) {
  const application = app('app')
  build(application).to(out)
  const driver = testDriver(application)
  return { driver, results: () => driver.read(out).map(({ value }) => value) }
}

/** Counts all records in windows of 10 ms, as `start:count`. */
function counted<K, V>(records: Stream<K, V>, name = 'counts'): Stream<string, string> {
  return records
    .groupBy(() => 'all')
    .window(tumbling(10, { grace: 0, emit: 'close' }))
    .count(name)
    .toStream()
    .map((count, { key, start }) => [key, `${start}:${count}`])
}

test('the final results of a window are not late for the next window', () => {
  const { driver, results } = drive(shop =>
    counted(
      shop
        .stream(left)
        .groupByKey()
        .window(tumbling(100, { grace: 0, emit: 'close' }))
        .count('long')
        .toStream(),
    ),
  )
  driver.send(left, 'b', '', 5)
  driver.send(left, 'a', '', 95)
  driver.restart()
  driver.send(left, 'a', '', 100)
  assert.deepEqual(results(), ['0:1', '90:1'])
})

test('a record that is filtered out closes windows, unless it is dated far in the future', () => {
  const { driver, results } = drive(shop => counted(shop.stream(left).filter(value => value === 'good')))
  driver.send(left, 'a', 'good', 1)
  driver.send(left, 'a', 'bad', Date.UTC(2999, 0))
  driver.send(left, 'a', 'good', 2)
  driver.send(left, 'a', 'bad', 10)
  assert.deepEqual(results(), ['0:2'])
})

test('a record that is filtered out makes no record late for a window that emits updates', () => {
  const { driver, results } = drive(shop =>
    shop
      .stream(left)
      .filter(value => value === 'good')
      .groupByKey()
      .window(tumbling(10, { grace: 0 }))
      .count('counts')
      .toStream()
      .map((count, { key }) => [key, `${count}`]),
  )
  driver.send(left, 'a', 'bad', 100)
  driver.send(left, 'a', 'good', 1)
  assert.deepEqual(results(), ['1'])
})

test('the timestamps of a table do not close the windows of a stream that looks it up', () => {
  const { driver, results } = drive(shop =>
    counted(shop.stream(left).join('known', shop.table(right), value => value)),
  )
  driver.send(right, 'a', '', 1_000)
  for (const atMs of [1, 2, 10]) driver.send(left, 'a', '', atMs)
  assert.deepEqual(results(), ['0:2'])
})

test('a stream that is ahead does not close the windows that only its join partner feeds', () => {
  const { driver, results } = drive(shop => {
    const records = shop.stream(left)
    records.join('pairs', shop.stream(right), within(5, { grace: 0 }), value => value)
    return counted(records)
  })
  driver.send(right, 'a', '', 1_000)
  for (const atMs of [1, 2, 10]) driver.send(left, 'a', '', atMs)
  assert.deepEqual(results(), ['0:2'])
})

test('a watermark waits for the calls of an asynchronous step', async () => {
  const { driver, results } = drive(shop => counted(shop.stream(left).mapValuesAsync(async value => value)))
  for (const atMs of [1, 2, 10, 20]) driver.send(left, 'a', '', atMs)
  await driver.settle()
  assert.deepEqual(results(), ['0:2', '10:1'])
})

test('a left join waits for the partner of a record that arrives within the grace period', () => {
  const { driver, results } = drive(shop =>
    shop.stream(left).leftJoin('pairs', shop.stream(right), within(5, { grace: 50 }), (a, b) => `${a} ${b}`),
  )
  driver.send(right, 'other', '', 100)
  driver.send(left, 'a', 'order', 60)
  driver.send(right, 'a', 'payment', 61)
  assert.deepEqual(results(), ['order payment'])
})

test('the timers of a processor run although a later processor shares its store', () => {
  const { driver, results } = drive(shop => {
    const stores = { shared: shop.store('shared', store(text, int64)) }
    return shop
      .stream(left)
      .process('first', {
        stores,
        process: () => [],
        timers: [
          { every: 10, by: 'stream-time', run: (_, nowMs) => [['a', `${nowMs}`] as [string, string]] },
        ],
      })
      .process('second', { stores, process: (value, key) => [[key, value] as const] })
  })
  for (const atMs of [1, 2, 10]) driver.send(left, 'a', '', atMs)
  assert.deepEqual(results(), ['1', '10'])
})

for (const windows of [
  tumbling(10, { grace: 0 }),
  hopping(10, 5, { grace: 0 }),
  sliding(10, { grace: 0 }),
  session(10, { grace: 0 }),
])
  test(`a record that is late for ${windows.type} windows appears once in the stream of late records`, () => {
    const { driver } = drive(shop => {
      const grouped = shop.stream(left).groupBy(value => value)
      const windowed = windows.type === 'session' ? grouped.window(windows) : grouped.window(windows)
      windowed.count('counts')
      return windowed.late('counts')
    })
    const headers = [['trace', Buffer.from('7')]] as const
    driver.send(left, 'a', 'tea', 100)
    driver.send(left, 'a', 'jam', 17, headers)
    assert.deepEqual(driver.read(out), [{ key: 'jam', value: 'jam', timestampMs: 17, headers }])
  })

test('late records need the name of an aggregation of the same windows', () => {
  const windowed = app('app')
    .stream(left)
    .groupByKey()
    .window(tumbling(10, { grace: 0 }))
  windowed.count('counts')
  assert.throws(() => windowed.late('sums'), /late\('sums'\) .* 'counts'/)
})

const beforeFilter: Record<string, (records: Stream<string, string>) => Stream<string, string>> = {
  'at the source': records => records,
  'after an asynchronous peek': records => records.peek(async () => {}),
  'after two calls': records => records.mapValuesAsync(async v => v).mapValuesAsync(async v => v),
}
for (const [where, prepare] of Object.entries(beforeFilter))
  test(`a filter ${where} protects windows from a producer whose clock is ahead`, async () => {
    const { driver, results } = drive(shop =>
      counted(prepare(shop.stream(left)).filter(value => value === 'good')),
    )
    const send = (value: string, atMs: number) => {
      driver.send(left, 'a', value, atMs)
      return driver.settle()
    }
    await send('good', 1)
    await send('bad', Date.now() + 7_200_000)
    await send('good', 2)
    await send('good', Date.now() + 7_200_000)
    assert.deepEqual(results(), ['0:2'])
  })

test('the time of a step never goes back, and is passed on only after the results that are due', () => {
  let watermarkMs = -1
  const restored = { value: 100 }
  const clock = new StepClock(restored, {
    present: new Present(() => 1_000, false),
    floor: { value: -1 },
    watermarkMs: () => watermarkMs,
    onRecord() {},
    onAdvance() {},
  })
  const passedOnWhileEmitting: number[] = []
  clock.onAdvance(() => passedOnWhileEmitting.push(clock.outputMs))
  clock.settle()
  assert.equal(clock.nowMs, 100)
  watermarkMs = 200
  clock.settle()
  assert.deepEqual([passedOnWhileEmitting, clock.outputMs, restored.value], [[100], 200, 200])
  clock.advanceTo(150)
  assert.equal(clock.nowMs, 200)
})

test('a late record of a join is counted, and appears among the late records of its input', () => {
  const { driver, results } = drive(shop => {
    const [orders, payments] = [shop.stream(left), shop.stream(right)]
    orders.keyBy((_, key) => key).join('pairs', payments, within(5, { grace: 0 }), value => value)
    return orders.late('pairs')
  })
  driver.send(left, 'a', 'in time', 100)
  driver.send(left, 'a', 'late order', 10)
  driver.send(right, 'b', 'late payment', 10)
  assert.deepEqual([results(), driver.dropped.late], [['late order'], 2])
})

test('a versioned table and a window store offer the records that are too old for them', () => {
  const { driver, results } = drive(shop => {
    const records = shop.stream(left)
    records.process('recent', {
      stores: { seen: windowStore(text, text, { keep: 10 }) },
      process: (value, key, { stores }, { timestampMs }) => void stores.seen.put(key, timestampMs, value),
    })
    const versions = records.toTable('versions', { history: 10 })
    return records.late('recent').merge(versions.late('versions').mapValues(value => `${value} version`))
  })
  driver.send(left, 'a', 'new', 100)
  driver.send(left, 'a', 'old', 10)
  assert.deepEqual([results().sort(), driver.dropped.late], [['old', 'old version'], 2])
})

for (const windows of [tumbling, sliding, session].map(kind => kind(10, { grace: 0, emit: 'close' })))
  test(`a record from the future closes the open ${windows.type} windows, but no later ones`, () => {
    const { driver, results } = drive(shop =>
      shop
        .stream(left)
        .groupBy(() => 'all')
        .window(windows as never)
        .count('counts')
        .toStream()
        .map((count, { key }) => [key, `${count}`]),
    )
    const futureMs = Date.UTC(2999, 0)
    for (const atMs of [100, futureMs]) driver.send(left, 'a', '', atMs)
    assert.deepEqual(results(), ['1'])
    driver.restart()
    for (const atMs of [200, 200, 90, 300]) driver.send(left, 'a', '', atMs)
    assert.deepEqual([results(), driver.dropped.late], [['2'], 1])
  })
