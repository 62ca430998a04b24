import assert from 'node:assert/strict'
import { test } from 'node:test'
import { app, asMermaid, asText, describe, json, topic } from '../src/index.ts'

test('a topology prints as text, as data and as a Mermaid diagram', () => {
  const orders = topic('orders', { value: json<{ customer: string }>() })
  const counts = topic('counts', { value: json<number>() })
  const shop = app('shop')
  shop
    .stream(orders)
    .groupBy(order => order.customer)
    .count('per-customer')
    .toStream()
    .to(counts)
  const described = describe(shop.topology)
  assert.equal(
    asText(described),
    `shop
  sub-topology 0
    source-0 reads orders; → keyBy-1
    keyBy-1 → per-customer-repartition
    per-customer-repartition (repartition) writes shop-per-customer-repartition
  sub-topology 1
    source-3 reads shop-per-customer-repartition; → per-customer
    per-customer (aggregate) keeps per-customer; → toStream-5
    toStream-5 → sink-6
    sink-6 writes counts
`,
  )
  assert.deepEqual(JSON.parse(JSON.stringify(described)), described)
  assert.match(asMermaid(described), /topic_orders --> step_source_0/)
})
