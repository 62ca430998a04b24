import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Chance } from '@vivarium/simulator'
import { app, int64, testDriver, text, topic, tumbling } from '../src/index.ts'

const carts = topic('carts', { value: text })
const orders = topic('orders', { value: text })
const out = topic('out', { value: text })

test('a count starts again when its key has been unused for the expiry, through restarts', () => {
  const shop = app('shop')
  const counts = shop.stream(carts).groupByKey().count('counts', { expireAfter: 100 })
  const active = counts.groupBy(count => ['all', count]).count('active')
  const driver = testDriver(shop)
  const chance = new Chance(4)
  const model = new Map<string, { key: string; value: number; timestampMs: number }>()
  for (let nowMs = 0; nowMs < 10_000; nowMs += chance.below(chance.happens(0.05) ? 300 : 20)) {
    for (const { key, timestampMs } of model.values()) if (timestampMs + 100 <= nowMs) model.delete(key)
    const key = `user-${chance.below(9)}`
    model.set(key, { key, value: (model.get(key)?.value ?? 0) + 1, timestampMs: nowMs })
    driver.send(carts, key, 'tea', nowMs)
    if (chance.happens(0.1)) driver.restart()
    assert.deepEqual(new Set(driver.table(counts).entries()), new Set(model.values()))
    assert.equal(driver.table(active).get('all'), model.size)
  }
})

test('every row of a large table expires once, and its deletion has the time of its expiry', () => {
  const shop = app('shop')
  shop
    .table(carts, { expireAfter: '1m' })
    .toStream()
    .filter(cart => cart === null)
    .to(out)
  const driver = testDriver(shop)
  const times = [...Array(12_000).keys()]
  for (const ms of times) driver.send(carts, `user-${ms}`, 'tea', ms)
  driver.send(carts, 'ann', 'tea', 3_600_000)
  assert.deepEqual(
    driver.read(out).map(({ timestampMs }) => timestampMs - 60_000),
    times,
  )
})

test('the rows of a table that grows after a restart expire in order', () => {
  const shop = app('shop')
  const expiredAtMs: number[] = []
  shop
    .table(carts, { expireAfter: '1m' })
    .toStream()
    .peek((cart, _key, { timestampMs }) => cart === null && expiredAtMs.push(timestampMs))
  const driver = testDriver(shop)
  const times = Array.from({ length: 25_000 }, (_, i) => 100_000 + Math.floor(i / 10))
  for (const [i, ms] of times.entries()) {
    driver.send(carts, `user-${i}`, 'tea', ms)
    if (i === 100) driver.restart()
  }
  driver.send(carts, 'ann', 'tea', 3_600_000)
  assert.deepEqual(
    expiredAtMs,
    times.map(ms => ms + 60_000),
  )
})

test('a stream finds no row that has expired by the time of its record', () => {
  const shop = app('shop')
  shop
    .stream(orders)
    .leftJoin('j', shop.table(carts, { expireAfter: 100 }), (_, cart) => cart ?? 'none')
    .to(out)
  const driver = testDriver(shop)
  driver.send(carts, 'ann', 'tea', 0)
  for (const ms of [99, 100]) driver.send(orders, 'ann', 'order', ms)
  assert.deepEqual(
    driver.read(out).map(({ value }) => value),
    ['tea', 'none'],
  )
})

test('without input, rows expire only with the option idle', () => {
  const shop = app('shop')
  const kept = shop.table(carts, { expireAfter: '1h' })
  const expired = shop.table(orders, { expireAfter: '1h', idle: '1m' })
  const driver = testDriver(shop)
  for (const input of [carts, orders]) driver.send(input, 'ann', 'tea')
  driver.advance('61m')
  assert.deepEqual(
    [kept, expired].map(table => driver.table(table).get('ann')),
    ['tea', null],
  )
})

test('a record that is moved to its deadline counts in that window, and makes no other record late', () => {
  const shop = app('shop')
  const due = topic('due', { value: int64 })
  const counts = shop
    .stream(due)
    .withTimestamp(dueMs => dueMs)
    .groupByKey()
    .window(tumbling(100, { grace: 0, keep: '1h' }))
    .count('due')
  const driver = testDriver(shop)
  driver.send(due, 'ann', 950, 10)
  driver.send(due, 'ann', 150, 20)
  assert.deepEqual(
    driver
      .table(counts)
      .entries()
      .map(({ key }) => key.start),
    [100, 900],
  )
  assert.throws(() => driver.send(due, 'ann', 5, 30), /not before the record's timestamp/)
})

test('no single record makes a table visit all of its rows', () => {
  let reads = 0
  const counting: typeof text = {
    ...text,
    deserialize: (bytes, start, end) => {
      reads++
      return text.deserialize(bytes, start, end)
    },
  }
  const shop = app('shop')
  shop.table(topic(carts.name, { value: counting }), { expireAfter: 100_000 })
  const driver = testDriver(shop)
  for (let i = 0; i < 1_000; i++) driver.send(carts, `user-${i}`, 'tea', 199_000)
  driver.restart()
  for (let nowMs = 200_000; nowMs < 299_000; nowMs += 1_000) {
    reads = 0
    driver.send(carts, 'ann', 'tea', nowMs)
    assert.ok(reads < 50, `${reads} rows are read at ${nowMs}`)
  }
})
