import assert from 'node:assert/strict'
import { test } from 'node:test'
import { app, int64, json, store, testDriver, text, topic, windowStore } from '../src/index.ts'
import { planPartitions } from '../src/runtime/partitions.ts'

interface Order {
  product: string
  pieces: number
}

const orders = topic('orders', { value: json<Order>() })
const deliveries = topic('deliveries', { value: json<Order>() })
const out = topic('out', { value: json<unknown>() })

/** Orders take pieces from the stock, deliveries add some. */
function warehouse() {
  const shop = app('shop')
  const stock = shop.store('stock', store(text, int64))
  shop
    .stream(deliveries)
    .keyBy(({ product }) => product)
    .process('fill', {
      stores: { stock },
      process: ({ pieces }, product, { stores }) => {
        stores.stock.put(product, (stores.stock.get(product) ?? 0) + pieces)
      },
    })
  const results = shop
    .stream(orders)
    .keyBy(({ product }) => product)
    .process('take', {
      stores: { stock },
      process: ({ pieces }, product, { stores }) => {
        const left = (stores.stock.get(product) ?? 0) - pieces
        if (left < 0)
          return [[product, { missing: -left }]] as [string, { missing: number } | { left: number }][]
        stores.stock.put(product, left)
        return [[product, { left }]]
      },
    })
  return { shop, results }
}

test('processors share a store, also after a restart', () => {
  const { shop, results } = warehouse()
  results.to(out)
  const driver = testDriver(shop)
  driver.send(deliveries, '1', { product: 'tea', pieces: 5 })
  driver.send(orders, '2', { product: 'tea', pieces: 3 })
  driver.restart()
  driver.send(orders, '3', { product: 'tea', pieces: 3 })
  driver.send(deliveries, '4', { product: 'tea', pieces: 1 })
  driver.send(orders, '5', { product: 'tea', pieces: 3 })
  assert.deepEqual(
    driver.read(out).map(({ value }) => value),
    [{ left: 2 }, { missing: 1 }, { left: 0 }],
  )
  assert.deepEqual(
    shop.topology.stores.map(({ changelog }) => changelog),
    ['shop-stock-changelog'],
  )
})

test('the results of a processor can be branched, each with its type', () => {
  const { shop, results } = warehouse()
  const { sold, refused } = results.branch({
    sold: result => 'left' in result,
    refused: result => 'missing' in result,
  })
  sold.mapValues(({ left }) => left).to(topic('sold', { value: int64 }))
  refused.mapValues(({ missing }) => missing).to(topic('refused', { value: int64 }))
  const driver = testDriver(shop)
  driver.send(orders, '1', { product: 'tea', pieces: 2 })
  assert.deepEqual(
    driver.read(topic('refused', { value: int64 })).map(({ value }) => value),
    [2],
  )
})

test('topics whose records share a store need the same number of partitions', () => {
  const shop = app('shop')
  const seen = shop.store('seen', store(text, json<Order>()))
  const remember = { stores: { seen }, process: () => undefined }
  shop.stream(orders).process('a', remember)
  shop.stream(deliveries).process('b', remember)
  const partitions = (count: number) =>
    new Map([
      ['orders', 2],
      ['deliveries', count],
    ])
  assert.equal(shop.topology.subTopologies.length, 1)
  assert.equal(planPartitions(shop.topology, partitions(2)).get('deliveries'), 2)
  assert.throws(
    () => planPartitions(shop.topology, partitions(3)),
    /'orders' \(2 partitions\) and 'deliveries' \(3\) are joined or share a store/,
  )
})

test('a shared store belongs to one application and has a unique name', () => {
  const shop = app('shop')
  const seen = shop.store('seen', store(text, int64))
  assert.throws(() => shop.store('seen', store(text, int64)), /two steps are named 'seen'/)
  assert.throws(
    () =>
      app('other')
        .stream(orders)
        .process('a', { stores: { seen }, process: () => undefined }),
    /'seen' belongs to a different application than 'other'/,
  )
})

test('a window store keeps the values of a key by time, for its retention period', () => {
  const shop = app('shop')
  shop
    .stream(orders)
    .process('last-minute', {
      stores: { recent: windowStore(text, int64, { keep: '1m' }) },
      process: ({ pieces }, key, { stores: { recent } }, { timestampMs }) => {
        if (pieces === 0) recent.delete(key, timestampMs)
        else recent.put(key, timestampMs, (recent.get(key, timestampMs) ?? 0) + pieces)
        const all = recent.entries(key)
        assert.deepEqual(recent.entries(key, all[0]?.[0], all.at(-1)?.[0]), all.slice(0, -1))
        return [[key, all]]
      },
    })
    .to(out)
  const driver = testDriver(shop)
  const says = (timestampMs: number, pieces: number) => {
    driver.send(orders, 'a', { product: 'tea', pieces }, timestampMs)
    return driver.read(out).at(-1)!.value as [number, number][]
  }
  assert.deepEqual(says(1_000, 1), [[1_000, 1]])
  assert.deepEqual(says(5_000, 2), [
    [1_000, 1],
    [5_000, 2],
  ])
  assert.deepEqual(says(1_000, 3), [
    [1_000, 4],
    [5_000, 2],
  ])
  driver.restart()
  assert.deepEqual(says(61_000, 5), [
    [5_000, 2],
    [61_000, 5],
  ])
  assert.deepEqual(says(900, 1).length, 2, 'too old to be kept')
  assert.deepEqual(says(5_000, 0), [[61_000, 5]])
})
