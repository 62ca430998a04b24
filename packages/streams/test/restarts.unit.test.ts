import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fc } from '../../test-support/src/fast-check.ts'
import { testDriver } from '../src/index.ts'
import { appOf, caseNames, left, out, right } from './topologies.ts'

interface Input {
  isLeft: boolean
  key: string
  value: string | null
  stepMs: number
  lateMs: number
  isRestarted: boolean
}

const input: fc.Arbitrary<Input> = fc.record({
  isLeft: fc.boolean(),
  key: fc.constantFrom('0', '1', '2'),
  value: fc.option(fc.constantFrom('11', '21', '35', '70'), { freq: 8 }),
  stepMs: fc.nat(6),
  lateMs: fc.constantFrom(0, 0, 0, 3, 12),
  isRestarted: fc.boolean(),
})

function run(name: string, inputs: readonly Input[], withRestarts: boolean): string[] {
  const driver = testDriver(appOf(name))
  let nowMs = 1_000
  return inputs.flatMap(({ isLeft, key, value, stepMs, lateMs, isRestarted }) => {
    nowMs += stepMs
    const target = isLeft ? left : right
    if (!driver.reads(target)) return []
    driver.send(target, key, value, nowMs - lateMs)
    if (isRestarted && withRestarts) driver.restart()
    return driver.read(out).map(record => `${record.key} ${record.value} ${record.timestampMs}`)
  })
}

for (const name of caseNames) {
  test(`${name} writes the same output when its tasks are restarted from their changelogs`, async () => {
    await fc.assert(
      fc.property(fc.array(input, { maxLength: 40 }), inputs => {
        assert.deepEqual(run(name, inputs, true), run(name, inputs, false))
      }),
      { numRuns: 25 },
    )
  })
}
