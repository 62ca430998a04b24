import assert from 'node:assert/strict'
import { test } from 'node:test'
import { staleBugs } from './planted-bugs.ts'
import { live } from './scenario.ts'

/** One seed to repeat, as `npm run sim` prints it for a failure. */
const onlySeed = process.env.SEED
const seeds = 12
/** Seeds that once failed. */
const mendedSeeds = [
  // A commit outside of transactions moved a group back that copies records exactly once.
  69,
  // `poll` read no more from some partitions after a fetch was damaged.
  263,
  // A client believed the first answer of a broker that had just started.
  200_272,
  // A program that hung with one record lost its progress in other partitions.
  500_242, 502_385,
  // A former leader without the latest records sent a consumer back to the first one.
  502_181,
  // The simulation read the logs while a partition had no leader.
  500_558,
  // After a long time without connections, a member worked on until its next heartbeat told it that others
  // had its partitions.
  611_642,
  // A reader waited for the first offset of a partition that had vanished with its cluster.
  1_003_770,
  // A commit waited for a deleted topic during a rebalance.
  924_375_012,
]

test('programs lose no record, and get records twice only after a crash', async () => {
  if (onlySeed !== undefined) return void (await live(Number(onlySeed)))
  let acknowledged = 0
  for (let seed = 1; seed <= seeds; seed++) acknowledged += (await live(seed)).acknowledged
  assert.ok(acknowledged > 1_000, `${acknowledged} records`)
  for (const seed of mendedSeeds) await live(seed)
})

test('long outages of a database turn no good record into a dead letter', async () => {
  assert.ok((await live(19)).events.has('database down'))
})

test('the same seed always gives the same history', async () => {
  assert.deepEqual(await live(4), await live(4))
})

test('every planted bug still matches the source code that it patches', () => {
  assert.deepEqual(staleBugs(), [], 'Write down in planted-bugs.ts what the line is now')
})
