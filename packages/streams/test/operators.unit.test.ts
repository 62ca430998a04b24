import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  app,
  asText,
  type DrivenRecord,
  describe,
  int64,
  json,
  session,
  store,
  testDriver,
  text,
  topic,
  tumbling,
  within,
} from '../src/index.ts'

// Kafka Streams and these operators are compared record by record in tools/interop/parts/streams/streams-answers.test.ts.
// This file tests what differs from Kafka Streams or has no counterpart there.

interface Order {
  customer: string
  total: number
}
const orders = topic('orders', { value: json<Order>() })
const payments = topic('payments', { value: json<{ paid: number }>() })
const out = topic('out', { value: json<unknown>() })
const sums = topic('sums', { value: int64 })

const rowsOf = <K, V>(records: readonly DrivenRecord<K, V>[]) => records.map(({ key, value }) => [key, value])

test('types flow from the topic to the sink, and each result comes once when its window closes', () => {
  const shop = app('shop')
  const spend = shop
    .stream(orders)
    .filter(order => order.total > 0)
    .groupBy(order => order.customer)
    .window(tumbling('5m', { grace: '30s', emit: 'close' }))
    .aggregate('spend', { start: () => 0, add: (sum, order) => sum + order.total })
  spend
    .toStream()
    .filter(sum => sum > 100)
    .map((sum, window) => [window.key, { sum }])
    .to(out)

  const driver = testDriver(shop)
  driver.send(orders, '1', { customer: 'c', total: 60 }, 0)
  driver.send(orders, '2', { customer: 'c', total: 70 }, 299_999)
  driver.send(orders, '3', { customer: 'd', total: 70 }, 300_000)
  assert.equal(driver.table(spend).get('c', { atMs: 0 }), 130)
  assert.deepEqual(driver.read(out), [])
  driver.send(orders, '4', { customer: 'e', total: 1 }, 330_000)
  assert.deepEqual(rowsOf(driver.read(out)), [['c', { sum: 130 }]])
})

test('with idle, windows and sessions close when input stops; without, they wait for the next record', () => {
  for (const idle of [undefined, '1m'] as const) {
    const options = { emit: 'close', ...(idle && { idle }) } as const
    const shop = app('shop')
    const grouped = shop.stream(orders).groupByKey()
    grouped
      .window(tumbling('5m', { grace: 0, ...options }))
      .count('windows')
      .toStream()
      .map((n, w) => [w.key, n])
      .to(sums)
    grouped
      .window(session('2m', { grace: 0, ...options }))
      .count('sessions')
      .toStream()
      .map((n, w) => [`session ${w.key}`, n ?? 0])
      .to(sums)
    const driver = testDriver(shop, { startMs: 1_000 })
    driver.send(orders, 'a', { customer: 'a', total: 1 })
    driver.advance('59s')
    assert.deepEqual(driver.read(sums), [])
    for (let minute = 0; minute < 10; minute++) driver.advance('1m')
    const closed =
      idle === undefined
        ? []
        : [
            ['session a', 1],
            ['a', 1],
          ]
    assert.deepEqual(rowsOf(driver.read(sums)), closed)
  }
})

test('a record that arrives after the grace period is dropped and counted', () => {
  const shop = app('shop')
  shop
    .stream(orders)
    .groupByKey()
    .window(tumbling('1m', { grace: '10s' }))
    .count('n')
  const driver = testDriver(shop)
  driver.send(orders, 'a', { customer: 'a', total: 1 }, 70_000)
  driver.send(orders, 'a', { customer: 'a', total: 1 }, 59_999)
  assert.equal(driver.dropped.late, 1)
})

test('an order without payment is emitted unmatched when its window has closed', () => {
  const shop = app('shop')
  shop
    .stream(orders)
    .leftJoin('paid', shop.stream(payments), within('10s', { grace: '5s' }), (order, payment) => ({
      total: order.total,
      paid: payment?.paid ?? 0,
    }))
    .to(out)
  const driver = testDriver(shop)
  driver.send(orders, 'a', { customer: 'a', total: 1 }, 0)
  driver.send(orders, 'b', { customer: 'b', total: 2 }, 1_000)
  driver.send(payments, 'b', { paid: 2 }, 9_000)
  driver.send(payments, 'x', { paid: 2 }, 15_000)
  assert.deepEqual(rowsOf(driver.read(out)), [['b', { total: 2, paid: 2 }]])
  driver.send(payments, 'x', { paid: 2 }, 15_001)
  assert.deepEqual(rowsOf(driver.read(out)), [['a', { total: 1, paid: 0 }]])
})

// Here Kafka Streams retracts updates that it never emitted.
test('suppressed updates are emitted as one, and downstream aggregates retract what they received before', () => {
  const shop = app('shop')
  const latest = shop.table(orders).suppress('calm', '10s', { idle: '1m' })
  latest.toStream().to(out)
  latest
    .groupBy(order => [order.customer, order])
    .count('per-customer')
    .toStream()
    .to(sums)
  const driver = testDriver(shop)
  const changeTo = (customer: string, atMs: number) =>
    driver.send(orders, '1', { customer, total: atMs }, atMs)
  changeTo('ann', 0)
  changeTo('bob', 5_000)
  assert.deepEqual(driver.read(out), [])
  changeTo('cid', 10_000)
  assert.deepEqual(rowsOf(driver.read(out)), [['1', { customer: 'cid', total: 10_000 }]])
  assert.deepEqual(rowsOf(driver.read(sums)), [['cid', 1]])
  changeTo('ann', 11_000)
  changeTo('bob', 12_000)
  driver.advance('1m')
  assert.deepEqual(rowsOf(driver.read(sums)), [
    ['cid', 0],
    ['bob', 1],
  ])
})

test('cogrouped streams of different types contribute to one aggregate', () => {
  const shop = app('shop')
  shop
    .stream(orders)
    .groupBy(order => order.customer)
    .cogroup({
      start: () => ({ spent: 0, paid: 0 }),
      add: (sum, { total }) => ({ ...sum, spent: sum.spent + total }),
    })
    .with(shop.stream(payments).groupByKey(), (sum, { paid }) => ({ ...sum, paid: sum.paid + paid }))
    .aggregate('accounts')
    .toStream()
    .to(out)
  const driver = testDriver(shop)
  driver.send(orders, '1', { customer: 'ann', total: 5 })
  driver.send(payments, 'ann', { paid: 3 })
  assert.deepEqual(driver.read(out).at(-1)?.value, { spent: 5, paid: 3 })
  assert.deepEqual(
    shop.topology.stores.map(({ changelog }) => changelog),
    ['shop-accounts-changelog'],
  )
})

test('a processor keeps state and acts on timers', () => {
  const shop = app('shop')
  shop
    .stream(orders)
    .process('once', {
      stores: { seen: store(text, json<number>()) },
      process: (order, key, { stores: { seen } }, { timestampMs }) => {
        if (seen.get(key) !== null) return
        seen.put(key, timestampMs)
        return [[key, order.total]]
      },
      timers: [
        {
          every: '1m',
          by: 'wall-clock',
          run: ({ stores: { seen } }, nowMs) => {
            for (const [key, atMs] of seen.entries()) if (atMs < nowMs - 60_000) seen.delete(key)
            return undefined
          },
        },
      ],
    })
    .to(out)
  const driver = testDriver(shop)
  const send = () => driver.send(orders, 'a', { customer: 'a', total: 1 })
  send()
  send()
  assert.equal(driver.read(out).length, 1)
  driver.advance('1m')
  driver.advance('1m')
  send()
  assert.equal(driver.read(out).length, 1)
})

test('an aggregate that mutates its accumulator fails in a test, not in production', () => {
  const shop = app('shop')
  const add = (list: number[], order: Order) => {
    list.push(order.total)
    return list
  }
  shop
    .stream(orders)
    .groupByKey()
    .aggregate('lists', { start: () => [], add })
  const driver = testDriver(shop)
  driver.send(orders, 'a', { customer: 'a', total: 1 })
  assert.throws(() => driver.send(orders, 'a', { customer: 'a', total: 2 }), /not extensible/)
})

test('state and topics keep the names that were given, whatever steps are inserted', () => {
  const build = (isLonger: boolean) => {
    const shop = app('shop')
    const all = shop.stream(orders)
    const some = isLonger ? all.filter(order => order.total > 1).peek(() => {}) : all
    some.groupBy(order => order.customer).count('per-customer')
    const { stores, repartitionTopics } = shop.topology
    return [stores.map(({ changelog }) => changelog), repartitionTopics.map(({ name }) => name)]
  }
  assert.deepEqual(build(false), [['shop-per-customer-changelog'], ['shop-per-customer-repartition']])
  assert.deepEqual(build(true), build(false))
})

test('names that would mix up state are rejected before anything runs', () => {
  const shop = app('shop')
  const grouped = shop.stream(orders).groupByKey()
  grouped.count('n')
  assert.throws(() => grouped.count('n'), /two steps are named 'n'/)
  assert.throws(() => grouped.count('per customer'), /cannot be part of a topic name/)
  const twice = app('shop')
  twice.stream(orders)
  twice.stream(orders)
  assert.throws(() => twice.topology, /read twice/)
})

test('event time can be extracted from values, also in tables and after a restart', () => {
  const placed = topic('placed', { value: json<{ at: number }>(), timeOf: order => order.at })
  const prices = topic('prices', { value: json<{ at: number }>(), timeOf: price => price.at })
  const shop = app('shop')
  const latest = shop.table(prices)
  const perMinute = shop
    .stream(placed)
    .peek((_order, _key, record) => assert.equal(record.timestampMs, 60_000))
    .groupByKey()
    .window(tumbling('1m', { grace: 0 }))
    .count('per-minute')
  const driver = testDriver(shop, { startMs: Date.UTC(2026, 0, 1) })
  driver.send(placed, 'a', { at: 60_000 })
  driver.send(prices, 'tea', { at: 5_000 })
  assert.equal(driver.table(perMinute).get('a', { atMs: 60_000 }), 1)
  assert.deepEqual(driver.table(latest).get('tea'), { at: 5_000 })
  assert.throws(() => driver.send(placed, 'a', { at: -1 }), /timeOf returned -1, which is not a timestamp/)
})

test('all topics that match a pattern are one stream, without those that are read by name', () => {
  const shop = app('shop')
  shop
    .streamMatching(/^orders-/, { value: json<Order>(), timeOf: ({ total }) => total })
    .mapValues((order, _key, { topic: from }) => ({ ...order, from }))
    .to(out)
  shop.stream(topic('orders-old', { value: json<Order>() })).peek(() => {})
  const driver = testDriver(shop)
  for (const name of ['orders-west', 'orders-old', 'orders-east'])
    driver.send(topic(name, { value: json<Order>() }), 'k', { customer: 'ann', total: 7 })
  assert.deepEqual(
    driver.read(out).map(({ value, timestampMs }) => [(value as { from: string }).from, timestampMs]),
    [
      ['orders-west', 7],
      ['orders-east', 7],
    ],
  )
  assert.match(asText(describe(shop.topology)), /reads \/\^orders-\//)
})

test('results can have their own timestamp and headers', () => {
  const shop = app('shop')
  shop.stream(orders).to(out, {
    timeOf: order => order.total,
    headersOf: order => [['customer', Buffer.from(order.customer)]],
  })
  const driver = testDriver(shop)
  driver.send(orders, '1', { customer: 'ann', total: 7 }, 1, [['trace', Buffer.from('x')]])
  const [record] = driver.read(out)
  assert.equal(record!.timestampMs, 7)
  assert.deepEqual(record!.headers, [['customer', Buffer.from('ann')]])
})
