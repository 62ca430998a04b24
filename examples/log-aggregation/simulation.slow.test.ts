import assert from 'node:assert/strict'
import { test } from 'node:test'
import { json, topic } from 'vivarium/streams'
import { simulate } from 'vivarium/testing'
import { entries } from './entries.ts'
import { logs, totals } from './logs.ts'

// A simulated process serves no queries, so the test reads the table from a topic.
const results = topic('totals', { value: json<object>() })
totals.toStream().to(results)

test('under simulated faults, each entry is counted exactly once', () =>
  simulate({ runs: Number(process.env.RUNS ?? 3) }, async sim => {
    for (const { name } of [entries, results]) await sim.createTopic(name)
    sim.process('logs', { instances: 2 }, ({ bootstrapServers }) => logs.start({ bootstrapServers }))
    const played = Array.from({ length: 30 }, (_, i) => ({
      id: `${i}`,
      service: 'shop',
      atMs: Date.now(),
      level: i % 3 === 0 ? 'error' : 'info',
      message: `line ${i}`,
    }))
    await sim.produce(
      entries.name,
      played.map(entry => ({ key: 'shop', value: JSON.stringify(entry) })),
    )
    await sim.untilCaughtUp(logs.id)
    assert.deepEqual((await sim.consume(results)).at(-1)?.value, { entries: 30, warnings: 0, errors: 10 })
  }))
