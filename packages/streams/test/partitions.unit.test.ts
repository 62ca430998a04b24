// The sizes of repartition topics follow the topics that exist.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { app, text, topic } from '../src/index.ts'
import { planPartitions } from '../src/runtime/partitions.ts'

const orders = topic('orders', { key: text, value: text })
const prices = topic('prices', { key: text, value: text })

test('a new join of two existing repartition topics of different sizes does not ask to delete one', () => {
  const shop = app('shop')
  const table = shop.stream(prices).repartition('right').toTable('latest')
  shop
    .stream(orders)
    .repartition('left')
    .join('priced', table, order => order)
  const { topology } = shop
  const internal = topology.repartitionTopics.map(({ name }, i) => [name, 2 + i] as const)
  const existing = new Map([[orders.name, 3], [prices.name, 2], ...internal])
  assert.throws(() => planPartitions(topology, existing), /same number of partitions; add \.repartition/)
})
