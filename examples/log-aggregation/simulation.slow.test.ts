import assert from 'node:assert/strict'
import { test } from 'node:test'
import { simulate } from 'vivarium/testing'
import { guarantee, type Line, lines, logs, problems, samples } from './logs.ts'

const played = Array.from(
  { length: 30 },
  (_, i): Line => ({
    service: `service-${i % 2}`,
    level: i % 3 === 0 ? 'error' : 'info',
    message: `line ${i}`,
  }),
)

test('under simulated faults, each error line is reported exactly once, and each service has one sampled line', () =>
  simulate({ runs: Number(process.env.RUNS ?? 3) }, async sim => {
    for (const { name } of [lines, problems, samples]) await sim.createTopic(name)
    sim.process('logs', { instances: 2 }, ({ bootstrapServers }) =>
      logs.start({ bootstrapServers, guarantee }),
    )
    await sim.produce(
      lines.name,
      played.map(line => JSON.stringify(line)),
    )
    await sim.untilCaughtUp(logs.id)
    const reported = (await sim.consume(problems)).map(({ value }) => value)
    assert.deepEqual(
      reported,
      played.filter(({ level }) => level === 'error'),
    )
    assert.deepEqual((await sim.consume(samples)).map(({ key }) => key).sort(), ['service-0', 'service-1'])
  }))
