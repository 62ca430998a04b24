import assert from 'node:assert/strict'
import { test } from 'node:test'
import { live } from './scenario.ts'

/** One seed to repeat, as `npm run sim` prints it for a failure. */
const onlySeed = process.env.SEED
const seeds = 100

test('after a few faults and operations, a partition recovers by itself and has all that was acknowledged', async () => {
  if (onlySeed !== undefined) return void (await live(Number(onlySeed)))
  const missing = new Set(['power loss of all', 'new disk', 'reassign', 'delete or undelete', 'trim'])
  let acknowledged = 0
  for (let seed = 1; seed <= seeds; seed++) {
    const outcome = await live(seed)
    for (const event of outcome.events) missing.delete(event)
    acknowledged += outcome.acknowledged
  }
  assert.deepEqual([...missing], [], 'these never happened')
  assert.ok(acknowledged > 3 * seeds, `${acknowledged} records`)
})

test('the same seed always gives the same story', async () => {
  assert.deepEqual(await live(4), await live(4))
})
