import assert from 'node:assert/strict'
import { test } from 'node:test'
import { live } from './scenario.ts'

/** One seed to repeat, as `npm run sim` prints it for a failure. */
const onlySeed = process.env.SEED

test('through faults at both sites, the target holds what the source holds, or the mirror says that it does not', async () => {
  await live(Number(onlySeed ?? 1))
})

test('the same seed always gives the same history', async () => {
  assert.deepEqual(await live(4), await live(4))
})
