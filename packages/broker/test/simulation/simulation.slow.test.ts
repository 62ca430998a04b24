import assert from 'node:assert/strict'
import { test } from 'node:test'
import { live } from './scenario.ts'

/** One seed to repeat, as `npm run sim` prints it for a failure. */
const onlySeed = process.env.SEED
const minSeeds = 12
/** Enough for the rarest fault. Each change of the code gives the seeds other event histories. */
const maxSeeds = 60

test('clusters keep every acknowledged record, in order, through kills, network partitions and power losses', async () => {
  if (onlySeed !== undefined) return void (await live(Number(onlySeed)))
  const missing = new Set([
    'kill of the controller',
    'power loss',
    'shutdown',
    'reassignment',
    'replaced disk',
    'wrong suspicion',
    'duplicate id',
    'move between disks',
  ])
  let acknowledged = 0
  for (let seed = 1; seed <= minSeeds || (missing.size > 0 && seed <= maxSeeds); seed++) {
    const outcome = await live(seed)
    for (const event of outcome.events) missing.delete(event)
    acknowledged += outcome.acknowledged
  }
  assert.deepEqual([...missing], [], 'these never happened')
  assert.ok(acknowledged > 1_000, `${acknowledged} records`)
})

test('the same seed always gives the same history', async () => {
  assert.deepEqual(await live(4), await live(4))
})

test('the scenarios for damaged files and for failing machines run', async t => {
  t.after(() => delete process.env.ONLY)
  for (const scenario of ['damage', 'machines']) {
    process.env.ONLY = scenario
    for (const seed of [1, 2]) assert.ok((await live(seed)).acknowledged > 0)
  }
})
