// Joins with tables in the test driver, where every record is processed before the next one arrives.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type App, app, session, type Table, testDriver, text, topic } from '../src/index.ts'
import { cloned } from '../src/serdes/cloned.ts'

const orders = topic('orders', { value: text })
const prices = topic('prices', { value: text })
const out = topic('out', { value: text })

const tables: Record<string, (shop: App) => Table<string, string>> = {
  'a topic': shop => shop.table(prices),
  'a repartitioned topic': shop =>
    shop
      .stream(prices)
      .keyBy((_, product) => product)
      .toTable('latest-prices'),
  'a table with history': shop => shop.table(prices, { history: '1h' }),
}

for (const [name, tableOf] of Object.entries(tables))
  for (const latest of [false, true])
    test(`a repartitioned order gets the ${latest ? 'latest price' : 'price of its time'} from ${name}`, () => {
      const shop = app('shop')
      shop
        .stream(orders)
        .keyBy(product => product)
        .join('priced', tableOf(shop), (_, price) => price, { latest })
        .to(out)
      const driver = testDriver(shop)
      driver.send(prices, 'tea', 'old', 100)
      driver.send(prices, 'tea', 'new', 200)
      driver.send(orders, '1', 'tea', 150)
      driver.restart()
      driver.send(orders, '2', 'tea', 160)
      driver.send(orders, '3', 'tea', 200)
      assert.deepEqual(
        driver.read(out).map(({ value }) => value),
        latest ? ['new', 'new', 'new'] : ['old', 'old', 'new'],
      )
      const keepsRows = shop.topology.stores.some(store => store.name === 'priced.replaced')
      assert.equal(keepsRows, !latest && !name.includes('history'))
    })

test('the option latest must be a boolean', () => {
  const shop = app('shop')
  assert.throws(
    () => shop.stream(orders).join('priced', shop.table(prices), () => '', { latest: 'yes' as never }),
    /'latest' must be true or false/,
  )
})

test('each record that a flatMap derives from one event sees its own count, also in a join of two counts', () => {
  const shop = app('shop')
  const words = shop.stream(orders).flatMap(line => line.split(' ').map(word => [word, word] as const))
  const [counts, lengths] = [
    words.groupByKey().count('counts'),
    words.groupByKey().reduce('all', (a, b) => a + b),
  ]
  const both = counts.join(lengths, (count, all) => `${count} ${all}`)
  words.join('seen', both, (_, row) => row).to(out)
  const driver = testDriver(shop)
  driver.send(orders, '1', 'a b a', 100)
  driver.send(orders, '2', 'a', 50)
  assert.deepEqual(
    driver.read(out).map(({ value, headers }) => [value, headers]),
    ['1 a', '1 b', '2 aa', '3 aaa'].map(value => [value, []]),
  )
})

for (const way of ['a flatMap', 'two branches'])
  test(`an order that changes its total twice through ${way} finds the total after both changes`, () => {
    const shop = app('shop')
    const all = shop.stream(orders).keyBy(() => 'ann')
    const items =
      way === 'a flatMap'
        ? all.flatMapValues(order => [...order])
        : all.mapValues(order => order[0]!).merge(all.mapValues(order => order[1]!))
    all.join('with-total', items.groupByKey().count('totals'), (order, n) => `${order} ${n}`).to(out)
    const driver = testDriver(shop)
    driver.send(orders, '1', 'ab', 100)
    driver.restart()
    driver.send(orders, '2', 'cd', 100)
    assert.deepEqual(
      driver.read(out).map(({ value }) => value),
      ['ab 2', 'cd 4'],
    )
  })

for (const way of ['directly', 'behind a call', 'with latest'])
  test(`an event finds its own count ${way}, although its branch was defined before the count`, async () => {
    const shop = app('shop')
    const events = shop.stream(orders)
    const valid = events.filter(event => event !== '')
    const joining = way === 'behind a call' ? valid.mapValuesAsync(async event => event) : valid
    const counts = events.groupByKey().count('counts')
    joining.join('seen', counts, (event, n) => `${event} ${n}`, { latest: way === 'with latest' }).to(out)
    const driver = testDriver(shop)
    for (const event of ['a', 'b', 'c']) {
      driver.send(orders, 'ann', event, 100)
      await driver.settle()
    }
    assert.deepEqual(
      driver.read(out).map(({ value }) => value),
      ['a 1', 'b 2', 'c 3'],
    )
  })

test('a table with history is looked up as of the timestamp that an order gets after a call', async () => {
  const shop = app('shop')
  shop
    .stream(orders)
    .mapValuesAsync(async () => ({ shippedAtMs: 250 }))
    .withTimestamp(({ shippedAtMs }) => shippedAtMs)
    .join('priced', shop.table(prices, { history: '1h' }), (_, price) => price)
    .to(out)
  const driver = testDriver(shop)
  driver.send(prices, 'tea', 'old', 100)
  driver.send(prices, 'tea', 'new', 200)
  driver.send(orders, 'tea', 'order', 150)
  await driver.settle()
  assert.equal(driver.read(out)[0]!.value, 'new')
})

type Change = readonly [timestampMs: number, price: string | null]

/** Sends the changes of one product after another, and returns the prices that orders find at `timesMs`. */
function pricesAfter(products: readonly (readonly Change[])[], timesMs: readonly number[]): string[][] {
  const shop = app('shop')
  shop
    .stream(orders)
    .leftJoin('priced', shop.table(prices, { history: '1h' }), (_, price) => price ?? 'no row')
    .to(out)
  const driver = testDriver(shop)
  return products.map((changes, product) => {
    for (const [timestampMs, price] of changes) driver.send(prices, `${product}`, price, timestampMs)
    for (const timeMs of timesMs) driver.send(orders, `${product}`, 'order', timeMs)
    return driver.read(out).map(({ value }) => value!)
  })
}

test('a late deletion ends a still older version that arrives after it', () => {
  const changes: Change[] = [
    [300, 'new'],
    [200, null],
    [100, 'old'],
  ]
  assert.deepEqual(pricesAfter([changes], [150, 250, 350]), [['old', 'no row', 'new']])
})

test('a table with history has the same versions in whatever order four changes arrive', () => {
  const timesMs = [100, 200, 300]
  let products: Change[][] = [[]]
  for (const price of ['a', 'b', 'c', 'd'])
    products = products.flatMap(earlier =>
      timesMs.flatMap(timeMs => [price, null].map((value): Change[] => [...earlier, [timeMs, value]])),
    )
  const found = pricesAfter(products, timesMs)
  for (const [i, changes] of products.entries()) {
    const sorted = changes.toSorted(([a], [b]) => a - b)
    const expected = timesMs.map(atMs => sorted.findLast(([timeMs]) => timeMs <= atMs)?.[1] ?? 'no row')
    assert.deepEqual(found[i], expected, JSON.stringify(changes))
  }
})

test('a session with idle stays open for its gap, and has one final result', () => {
  const shop = app('shop')
  shop
    .stream(orders)
    .groupByKey()
    .window(session('30m', { grace: 0, emit: 'close', idle: '5s' }))
    .count('visits')
    .toStream()
    .map((count, { key }) => [key, `${count}`])
    .to(out)
  const driver = testDriver(shop)
  for (let view = 0; view < 5; view++) {
    driver.send(orders, 'ann', 'page')
    driver.advance('1m')
  }
  driver.advance('28m')
  assert.deepEqual(driver.read(out), [])
  driver.advance('2m')
  assert.deepEqual(
    driver.read(out).map(({ value }) => value),
    ['5'],
  )
})

test('a value that waits may have functions, cycles and BigInts', () => {
  const value: Record<string, unknown> = { id: 7n, day: new Date(0), save: () => {} }
  value.self = value
  const bytes = Buffer.from(cloned.serialize(value))
  const read = cloned.deserialize(bytes, 0, bytes.length) as typeof value
  assert.deepEqual([read.id, read.day, read.self === read], [7n, new Date(0), true])
})
