import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Chance } from '@vivarium/simulator'
import {
  app,
  count,
  distinctCount,
  hopping,
  json,
  max,
  mean,
  min,
  percentiles,
  type Statistic,
  session,
  sliding,
  sum,
  summary,
  testDriver,
  top,
  topic,
  tumbling,
} from '../src/index.ts'

interface Request {
  user: string
  ms: number
  atMs: number
}
const requests = topic('requests', { value: json<Request>() })

function stateOf<V>(statistic: Statistic<V, unknown>, values: readonly V[]): unknown {
  return values.map(statistic.stateOf).reduce((a, b) => statistic.combine(a, b))
}

function resultOf<V, R>(statistic: Statistic<V, R>, values: readonly V[]): R {
  return statistic.resultOf(stateOf(statistic, values))
}

function assertNear(actual: number, exact: number, share: number): void {
  assert.ok(Math.abs(actual - exact) <= Math.abs(exact) * (share + 1e-12), `${actual} is far from ${exact}`)
}

const grace = { grace: '1h' } as const
for (const windows of [
  tumbling(500, grace),
  hopping(500, 100, grace),
  sliding(300, grace),
  session(60, grace),
])
  test(`in ${windows.type} windows, statistics equal those computed from all records, through restarts`, () => {
    const site = app('site')
    const table = site
      .stream(requests)
      .groupByKey()
      .window(windows as ReturnType<typeof tumbling>)
      .aggregate(
        'latency',
        summary({
          requests: count(),
          total: sum(({ ms }) => ms),
          mean: mean(({ ms }) => ms),
          min: min(({ ms }) => ms),
          max: max(({ ms }) => ms),
          slowest: top(3, ({ ms }) => ms),
          users: distinctCount(({ user }) => user),
          spread: percentiles([50], ({ ms }) => ms),
        }),
      )
    const driver = testDriver(site)
    const chance = new Chance(1)
    const sent: Request[] = []
    for (let i = 0; i < 80; i++) {
      const request = {
        user: `u${chance.below(9)}`,
        ms: chance.below(900),
        atMs: 1_000 + chance.below(3_000),
      }
      sent.push(request)
      driver.send(requests, '/cart', request, request.atMs)
      if (i % 20 === 0) driver.restart()
    }
    const rows = driver.table(table).entries()
    assert.ok(rows.length > 5)
    const includesEnd = windows.type === 'sliding' || windows.type === 'session'
    for (const { key, value } of rows) {
      const inside = sent.filter(({ atMs }) => atMs >= key.start && atMs < key.end + Number(includesEnd))
      const sorted = inside.map(({ ms }) => ms).sort((a, b) => a - b)
      const total = sorted.reduce((a, b) => a + b)
      const { spread, slowest, ...exact } = value
      assert.deepEqual(exact, {
        requests: inside.length,
        total,
        mean: total / inside.length,
        min: sorted[0],
        max: sorted.at(-1),
        users: new Set(inside.map(({ user }) => user)).size,
      })
      assert.deepEqual(
        slowest.map(({ ms }) => ms),
        sorted.slice(-3).reverse(),
      )
      assertNear(spread.p50, sorted[Math.ceil(sorted.length / 2) - 1]!, 0.01)
    }
  })

test("later steps see a statistic's result, and its old result when it changes", () => {
  const site = app('site')
  const pagesByMean = site
    .stream(requests)
    .groupByKey()
    .aggregate(
      'mean',
      mean(({ ms }) => ms),
    )
    .groupBy((ms, page) => [ms.toFixed(), page])
    .count('pages')
  const driver = testDriver(site)
  for (const ms of [10, 20]) driver.send(requests, '/cart', { user: 'ann', ms, atMs: 0 })
  assert.deepEqual(
    ['10', '15'].map(ms => driver.table(pagesByMean).get(ms)),
    [0, 1],
  )
})

test('percentiles are within 1 % for negative, zero, tiny and huge values', () => {
  const chance = new Chance(2)
  const values = Array.from(
    { length: 2_000 },
    () => chance.pick([-1, 0, 1, 1]) * 1.1 ** (chance.below(600) - 300),
  )
  const sorted = values.toSorted((a, b) => a - b)
  const percentages = [...Array(101).keys(), 99.9]
  const result = resultOf(
    percentiles(percentages, (value: number) => value),
    values,
  )
  for (const percent of percentages)
    assertNear(result[`p${percent}`]!, sorted[Math.max(0, Math.round(percent * 20) - 1)]!, 0.01)
})

test('distinct counts are exact up to 256, and within three standard errors beyond', () => {
  const users = distinctCount((id: number) => `user-${id}`)
  let state = users.stateOf(1)
  for (let id = 2; id <= 40_000; id++) {
    state = users.combine(users.combine(state, users.stateOf(id)), users.stateOf(id >> 1))
    assertNear(users.resultOf(state), id, id <= 256 ? 0 : 0.048)
  }
  assert.ok(JSON.stringify(state).length < 4_200)
})

test('the state of a statistic does not depend on the order in which parts are merged', () => {
  const values = [...Array(1_000).keys()]
  const all: Statistic<number, unknown>[] = [
    distinctCount(n => n),
    percentiles([50], n => n),
    top(5, n => n % 7),
  ]
  for (const statistic of all)
    for (const cut of [1, 200, 500, 900]) {
      const [head, tail] = [values.slice(0, cut), values.slice(cut).reverse()]
      const merged = statistic.combine(stateOf(statistic, tail), stateOf(statistic, head))
      assert.deepEqual(merged, stateOf(statistic, values))
    }
})

test('top keeps all records with the last score only on request', () => {
  const words = ['tea', 'milk', 'rice', 'bread', 'oil']
  const length = (word: string) => word.length
  assert.deepEqual(resultOf(top(2, length), words), ['bread', 'milk'])
  assert.deepEqual(resultOf(top(2, length, { withTies: true }), words), ['bread', 'milk', 'rice'])
})

test('a record without a usable number fails, and leaves the result as it was', () => {
  const site = app('site')
  const totals = site
    .stream(requests)
    .groupByKey()
    .aggregate(
      'total',
      sum(({ ms }) => ms),
    )
  const driver = testDriver(site)
  driver.send(requests, '/cart', { user: 'ann', ms: 5, atMs: 0 })
  assert.throws(
    () => driver.send(requests, '/cart', { ms: '7' } as never),
    /sum needs a finite number, but got '7'/,
  )
  assert.equal(driver.table(totals).get('/cart'), 5)
})

test('wrong arguments are named when the application is described', () => {
  assert.throws(() => top(0, () => 1), /'n' must be a whole number/)
  assert.throws(() => percentiles([101], () => 1), /from 0 to 100/)
  assert.throws(() => sum('ms' as never), /'select' must be a function/)
  assert.throws(() => summary({ requests: count as never }), /must be a statistic/)
})
