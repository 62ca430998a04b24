import assert from 'node:assert/strict'
import { test } from 'node:test'
import { staleBugs } from './planted-bugs.ts'
import { live } from './scenario.ts'

/** One seed to repeat, as `npm run sim` prints it for a failure. */
const onlySeed = process.env.SEED

test('the monitor reports every outage once and within 30 seconds, and the same seed gives the same history', async () => {
  if (onlySeed !== undefined) return void (await live(Number(onlySeed)))
  const outcome = await live(26)
  assert.ok(outcome.events.includes('firing'), outcome.events.join())
  assert.deepEqual(await live(26), outcome)
})

test('a monitor that restarts while its last batch waits for a follower publishes no log entry twice', async () => {
  await live(216_068_895)
})

test('a monitor whose clock is a day behind publishes no log entry twice when it retries', async () => {
  await live(51_882_011)
})

test('an ensemble that fails half a minute after its shared disk has filled pages again', async () => {
  const { diary } = await live(110_059_848)
  assert.equal(diary.filter(line => line.includes('firing NoLeader')).length, 1, diary.join('\n'))
})

test('every planted bug still applies to the code', () => {
  assert.deepEqual(staleBugs(), [], 'Write down in planted-bugs.ts what the line is now')
})
