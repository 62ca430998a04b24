import assert from 'node:assert/strict'
import { test } from 'node:test'
import { live } from './scenario.ts'

/** One seed to repeat, as `npm run sim` prints it for a failure. */
const onlySeed = process.env.SEED
const seeds = 12

test('programs lose no record, and get records twice only after a crash', async () => {
  if (onlySeed !== undefined) return void (await live(Number(onlySeed)))
  let acknowledged = 0
  for (let seed = 1; seed <= seeds; seed++) acknowledged += (await live(seed)).acknowledged
  assert.ok(acknowledged > 1_000, `${acknowledged} records`)
})

test('long outages of a database turn no good record into a dead letter', async () => {
  assert.ok((await live(19)).events.has('database down'))
})

test('a job that kills every worker is kept, and does not hold up the jobs behind it', async () => {
  for (const seed of [1013995307, 1013995367]) assert.ok((await live(seed)).events.has('job crashed'))
})

test('jobs that never succeed hold up no others, and are the ones that the brokers report', async () => {
  assert.ok((await live(13)).events.has('job kept'))
})

test('the same seed always gives the same history', async () => {
  assert.deepEqual(await live(4), await live(4))
})
