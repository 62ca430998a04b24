import assert from 'node:assert/strict'
import { test } from 'node:test'
import { staleBugs } from './planted-bugs.ts'
import { live } from './scenario.ts'

/** One seed to repeat, as `npm run sim` prints it for a failure. */
const onlySeed = process.env.SEED

test('the same seed always gives the same history', async () => {
  const seed = Number(onlySeed ?? 6)
  assert.deepEqual(await live(seed), await live(seed))
})

test('every planted bug still applies to the code', () => {
  assert.deepEqual(staleBugs(), [], 'Update the replaced code in planted-bugs.ts')
})
