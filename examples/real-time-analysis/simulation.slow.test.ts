import assert from 'node:assert/strict'
import { test } from 'node:test'
import { json, topic } from 'vivarium/streams'
import { simulate } from 'vivarium/testing'
import { analysis, clicks, funnel, guarantee, steps } from './analysis.ts'

// A simulated process serves no queries, so the test reads the table from a topic.
const results = topic('funnel', { value: json<number>() })
funnel.toStream().to(results)

/** Three users stop at each step. */
const visits = Array.from({ length: 12 }, (_, user) =>
  steps.slice(0, 1 + (user % steps.length)).map(page => ({ user: `u${user}`, page })),
).flat()

test('under simulated faults, each page of the funnel counts each user exactly once', () =>
  simulate({ runs: Number(process.env.RUNS ?? 3) }, async sim => {
    for (const { name } of [clicks, results]) await sim.createTopic(name)
    sim.process('analysis', { instances: 2 }, ({ bootstrapServers }) =>
      analysis.start({ bootstrapServers, guarantee }),
    )
    await sim.produce(
      clicks.name,
      visits.map(click => ({ key: click.user, value: JSON.stringify(click) })),
    )
    await sim.untilCaughtUp(analysis.id)
    const counts = new Map((await sim.consume(results)).map(({ key, value }) => [key, value]))
    assert.deepEqual(counts, new Map(steps.map(step => [step, 3])))
  }))
