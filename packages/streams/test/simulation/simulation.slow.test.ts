import assert from 'node:assert/strict'
import { test } from 'node:test'
import { eventNames } from './faults.ts'
import { staleBugs } from './planted-bugs.ts'
import { live } from './scenario.ts'

/** One seed to repeat, as `npm run sim` prints it for a failure. */
const onlySeed = process.env.SEED
const seeds = 12

test('results are complete after all faults, and exact with exactly once', async () => {
  if (onlySeed !== undefined) return void (await live(Number(onlySeed)))
  const seen = new Set<string>()
  for (let seed = 1; seed <= seeds; seed++) for (const event of (await live(seed)).events) seen.add(event)
  assert.deepEqual(
    eventNames.filter(name => !seen.has(name)),
    [],
  )
})

test('the same seed always gives the same history', async () => {
  assert.deepEqual(await live(4), await live(4))
})

test('every planted bug still applies to the code', () => {
  assert.deepEqual(staleBugs(), [], 'Write down in planted-bugs.ts what the line is now')
})
