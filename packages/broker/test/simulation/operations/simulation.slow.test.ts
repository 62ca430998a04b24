import assert from 'node:assert/strict'
import { test } from 'node:test'
import { live } from './scenario.ts'

/** One seed to repeat, as `npm run sim` prints it for a failure. */
const onlySeed = process.env.SEED
/** These seeds have found bugs for which no scripted test is known. */
const failedBefore = [1, 3, 4, 14, 29, 32, 33, 35, 57, 58]
/** Enough seeds for the rarest operation. Each change of the code gives the seeds other histories. */
const maxSeeds = 60

test('overlapping operations lose no record, bring back no deleted record, and never hang silently', async () => {
  if (onlySeed !== undefined) return void (await live(Number(onlySeed)))
  const missing = new Set([
    'grow',
    'alter configs',
    'delete',
    'undelete',
    'purge',
    'automatic creation',
    'add a broker',
    'lose a broker',
    'fill a disk',
    'drain',
    'undrain',
    'rebalance',
    'cancel',
    'back up',
    'prune',
    'verify',
    'restore',
    'restore a cluster',
    'transaction',
  ])
  const run = async (seed: number) => {
    for (const event of (await live(seed)).events) missing.delete(event)
  }
  for (const seed of failedBefore) await run(seed)
  for (let seed = 1; missing.size > 0 && seed <= maxSeeds; seed++) await run(seed)
  assert.deepEqual([...missing], [], 'these operations never succeeded')
})

test('the same seed always gives the same history', async () => {
  assert.deepEqual(await live(12), await live(12))
})
