import assert from 'node:assert/strict'
import { test } from 'node:test'
import { staleBugs } from './planted-bugs.ts'
import { live } from './scenario.ts'

/** One seed to repeat, as `npm run sim` prints it for a failure. */
const onlySeed = process.env.SEED
const minSeeds = 12
/** Seeds that have failed once. */
const failedBefore = [9_300_944, 9_301_726, 240_195_981, 500_703, 604_954_413, 824_068_476]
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
  for (const seed of failedBefore) await live(seed)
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

test("a new topic keeps its own retention on a broker whose ZooKeeper server lags behind the controller's", async () => {
  await live(66)
})

test('every planted bug still applies to the code', () => {
  assert.deepEqual(staleBugs(), [], 'Write down in planted-bugs.ts what the line is now')
})

test('repairs detect a lost transaction index without a producer snapshot, and a corrupt leader epoch without a checkpoint', async t => {
  t.after(() => delete process.env.ONLY)
  process.env.ONLY = 'damage'
  for (const seed of [99, 139, 256]) await live(seed)
})

test('writes resume quickly after a power loss that leaves half-open connections', async t => {
  t.after(() => delete process.env.ONLY)
  process.env.ONLY = 'machines'
  for (const seed of [209_867_338, 209_867_358, 209_867_368, 209_867_426]) await live(seed)
})
