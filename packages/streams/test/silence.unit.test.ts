import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Silence } from '../src/time/silence.ts'

/** Returns the seconds after which a future time counts, behind two ordinary records that are 20 seconds apart. */
function secondsUntilCounted(aheadMs: number): number {
  const silence = new Silence()
  const lastMs = 1_020_000
  silence.observe(lastMs - 20_000, -1, lastMs - 20_000)
  silence.observe(lastMs, -1, lastMs)
  let seconds = 0
  while (!silence.observe(lastMs, lastMs + aheadMs, lastMs + seconds * 1_000)) seconds++
  return seconds
}

test('a time from the future counts only after three of the stream’s usual pauses', () => {
  assert.equal(secondsUntilCounted(3_600_000), 60)
})

test('a time from a clock that is a little ahead counts as soon as the local clock has reached it', () => {
  assert.equal(secondsUntilCounted(7_000), 7)
})
