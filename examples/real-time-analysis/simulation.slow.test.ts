import assert from 'node:assert/strict'
import { test } from 'node:test'
import { simulate } from 'vivarium/testing'
import { analysis, finishedVisits, lateViews, minuteReports } from './analysis.ts'
import { checkouts, pageViews } from './events.ts'

test('under simulated faults, each minute is reported once, with all its views', () =>
  simulate({ runs: Number(process.env.RUNS ?? 3) }, async sim => {
    for (const { name } of [pageViews, checkouts, minuteReports, finishedVisits, lateViews])
      await sim.createTopic(name)
    sim.process('analysis', { instances: 2 }, ({ bootstrapServers }) => analysis.start({ bootstrapServers }))
    const startMs = (Math.floor(Date.now() / 60_000) - 10) * 60_000
    const views = Array.from({ length: 24 }, (_, i) => ({
      page: `/${i % 4}`,
      loadMs: 100,
      atMs: startMs + i * 10_000,
    }))
    await sim.produce(
      pageViews.name,
      views.map(view => ({ key: 'ann', value: JSON.stringify(view) })),
    )
    const reports = await sim.consume(minuteReports, { count: 3 })
    assert.deepEqual(
      reports.map(({ value }) => value?.views),
      [6, 6, 6],
    )
  }))
