import assert from 'node:assert/strict'
import { test } from 'node:test'
import { json, topic } from 'vivarium/streams'
import { simulate } from 'vivarium/testing'
import type { Ranking } from './ranking.ts'
import { baskets, boughtTogether, recommender, trials } from './recommendation.ts'

// A simulated process serves no queries, so the test reads the table from a topic.
const results = topic('bought-together', { value: json<Ranking>() })
boughtTogether.toStream().to(results)

test('under simulated faults, each pair of items in a basket is counted exactly once', () =>
  simulate({ runs: Number(process.env.RUNS ?? 3) }, async sim => {
    for (const { name } of [baskets, trials, results]) await sim.createTopic(name)
    sim.process('shop', { instances: 2 }, ({ bootstrapServers }) => recommender.start({ bootstrapServers }))
    await sim.produce(baskets.name, Array(10).fill('{"items":["tea","cup"]}'))
    await sim.untilCaughtUp(recommender.id)
    const weights = (await sim.consume(results)).map(({ key, value }) => [
      key,
      Math.round(value!.items[0]!.earned),
    ])
    assert.deepEqual(Object.fromEntries(weights), { tea: 10, cup: 10 })
  }))
