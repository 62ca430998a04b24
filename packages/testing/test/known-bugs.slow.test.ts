// Twenty programs with bugs from public reports, and their corrected twins. By default a sample runs;
// `TWIN_RUNS=1000` runs all, and each twin 1,000 times.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { simulate } from '@vivarium/testing'
import { consumerBugs } from './known-bugs/consumers.ts'
import { coordinationBugs } from './known-bugs/coordination.ts'
import { producerBugs } from './known-bugs/producers.ts'

const all = Object.entries({ ...consumerBugs, ...producerBugs, ...coordinationBugs })
const sample = /before the work|a shutdown|one transaction|assumed to be held/
const twinRuns = Number(process.env.TWIN_RUNS ?? 0)

for (const [name, bug] of all.filter(([name]) => twinRuns > 0 || sample.test(name))) {
  const { brokers = 3 } = bug

  test(`simulate finds the bug: ${name}`, async t => {
    const start = process.cpuUsage()
    await assert.rejects(
      simulate({ brokers }, sim => bug.test(sim, false)),
      ({ message }: Error) => {
        const { user, system } = process.cpuUsage(start)
        t.diagnostic(
          `${/^.*? faults?/.exec(message)}, after ${((user + system) / 1e6).toFixed(1)} CPU seconds`,
        )
        const hadNoFault = bug.needsNoFault || (bug.mayNeedNoFault && /^.* without any fault/.test(message))
        if (hadNoFault) assert.match(message, /^run \d+ of 100 failed without any fault: Expected/)
        else assert.match(message, /^run \d+ of 100 failed with [123] faults? \(!\): (Expected|timed out)/)
        assert.doesNotMatch(message, /went differently/)
        return true
      },
    )
  })

  test(`simulate passes the program in which this bug is fixed: ${name}`, () =>
    simulate({ brokers, runs: twinRuns || 5 }, sim => bug.test(sim, true)))
}

test('a seed that exposes a stale cache after a rebalance passes once the program is fixed', async () => {
  const bug = consumerBugs['a cache outlives the assignment of its partition']!
  const { seed } = await simulate({}, sim => bug.test(sim, false)).then(
    () => assert.fail('no run has exposed the bug'),
    (error: { seed: string }) => error,
  )
  await assert.rejects(
    simulate({ seed }, sim => bug.test(sim, false)),
    /without any fault: Expected/,
  )
  await simulate({ seed }, sim => bug.test(sim, true))
})

// Regression tests: with these seeds, a corrected program exposed a bug in Vivarium's consumer.
for (const [title, name, seed] of [
  [
    'a commit that waits for a rebalance does not undo the commits of another member',
    'a handler is not awaited',
    '1-disconnect.zee0o.1',
  ],
  [
    'a consumer that commits by itself catches up when a lost partition returns',
    'offsets are committed before the work',
    '86-pause.12a1po.1-delay.y4s4u.4',
  ],
] as const)
  test(title, () => simulate({ seed }, sim => consumerBugs[name]!.test(sim, true)))
