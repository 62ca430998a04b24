import assert from 'node:assert/strict'
import { test } from 'node:test'
import { simulate } from 'vivarium/testing'
import { alerts, createMonitor, samples } from './alerts.ts'

test('under simulated faults, a long peak fires and resolves once, and a short peak never fires', () =>
  simulate({ runs: Number(process.env.RUNS ?? 3) }, async sim => {
    const { monitor } = createMonitor(() => ({ thresholds: { queue: 5 }, forSeconds: 2 }))
    for (const { name } of [samples, alerts]) await sim.createTopic(name)
    sim.process('monitor', { instances: 2 }, ({ bootstrapServers }) => monitor.start({ bootstrapServers }))
    const played = [9, 9, 1, 6, 7, 8, 9, 2].map((value, i) => ({
      metric: 'queue',
      value,
      atMs: Date.now() + (i - 10) * 1_000,
    }))
    await sim.produce(
      samples.name,
      played.map(sample => ({ key: 'queue', value: JSON.stringify(sample) })),
    )
    await sim.untilCaughtUp(monitor.id)
    assert.deepEqual(
      (await sim.consume(alerts)).map(({ value }) => value?.text),
      ['queue is 8, above 5', 'queue is healthy again at 2'],
    )
  }))
