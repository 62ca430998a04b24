import assert from 'node:assert/strict'
import { test } from 'node:test'
import { json, topic } from 'vivarium/streams'
import { simulate } from 'vivarium/testing'
import { boughtTogether, guarantee, purchases, shop } from './recommendation.ts'

// A simulated process serves no queries, so the test reads the table from a topic.
const results = topic('bought-together', { value: json<Record<string, number>>() })
boughtTogether.toStream().to(results)

const bought = ['tea', 'cup'].flatMap(item =>
  Array.from({ length: 10 }, (_, i) => ({ customer: `c${i}`, item })),
)

test('under simulated faults, each pair of items that a customer bought is counted exactly once', () =>
  simulate({ runs: Number(process.env.RUNS ?? 3) }, async sim => {
    for (const { name } of [purchases, results]) await sim.createTopic(name)
    sim.process('shop', { instances: 2 }, ({ bootstrapServers }) =>
      shop.start({ bootstrapServers, guarantee }),
    )
    await sim.produce(
      purchases.name,
      bought.map(one => ({ key: one.customer, value: JSON.stringify(one) })),
    )
    await sim.untilCaughtUp(shop.id)
    const counts = Object.fromEntries((await sim.consume(results)).map(({ key, value }) => [key, value]))
    assert.deepEqual(counts, { tea: { cup: 10 }, cup: { tea: 10 } })
  }))
