import assert from 'node:assert/strict'
import { test } from 'node:test'
import { eventNames } from './faults.ts'
import { live } from './scenario.ts'

/** One seed to repeat, as `npm run sim` prints it for a failure. */
const onlySeed = process.env.SEED
/**
 * Which faults a seed brings changes with the brokers' code, so further seeds run until each fault has
 * occurred.
 */
const seeds = { min: 12, max: 40 }

test('results are complete after all faults, and exact with exactly once', async () => {
  if (onlySeed !== undefined) return void (await live(Number(onlySeed)))
  const seen = new Set<string>()
  const missing = () => eventNames.filter(name => !seen.has(name))
  for (let seed = 1; seed <= (missing().length > 0 ? seeds.max : seeds.min); seed++)
    for (const event of (await live(seed)).events) seen.add(event)
  assert.deepEqual(missing(), [])
})

test('the same seed always gives the same history', async () => {
  assert.deepEqual(await live(4), await live(4))
})
