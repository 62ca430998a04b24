import assert from 'node:assert/strict'
import { test } from 'node:test'
import { live, workloads } from './scenario.ts'

/** One seed to repeat, as `npm run sim` prints it for a failure. */
const onlySeed = process.env.SEED

test('recipes keep their guarantees through kills, pauses, partitions, lost replies and expired sessions', async () => {
  if (onlySeed !== undefined) return void (await live(Number(onlySeed)))
  const events = new Set<string>()
  for (let seed = 1; seed <= 3 * workloads.length; seed++)
    for (const event of (await live(seed)).events) events.add(event)
  const expected = [
    'lost reply',
    'server killed',
    'program paused',
    'session expired',
    'rolling update',
    'long outage',
  ]
  assert.deepEqual(
    expected.filter(event => !events.has(event)),
    [],
  )
})

test('the same seed always gives the same history', async () => {
  for (const seed of [1, 2]) assert.deepEqual(await live(seed), await live(seed))
})
