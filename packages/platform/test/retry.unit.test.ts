import assert from 'node:assert/strict'
import { getEventListeners } from 'node:events'
import { test } from 'node:test'
import { backoff, sleep } from '../src/index.ts'

const policy = { initialMs: 100, maxMs: 1_000 }

/** A clock whose only timer fires when the test says so. */
function manualClock() {
  const clock = {
    pending: null as { delayMs: number; task: () => void } | null,
    after(delayMs: number, task: () => void) {
      clock.pending = { delayMs, task }
      return { cancel: () => (clock.pending = null) }
    },
  }
  return clock
}

test('backoff doubles up to its limit', () => {
  const delays = [0, 1, 2, 3, 4, 5_000].map(retries => backoff(policy, retries))
  assert.deepEqual(delays, [100, 200, 400, 800, 1_000, 1_000])
  assert.equal(backoff({ initialMs: 0, maxMs: 10 }, 5_000), 0)
})

test('jitter changes a delay by at most 20 %, and never exceeds the limit', () => {
  const lowest = { below: () => 0 }
  const highest = { below: (bound: number) => bound - 1 }
  assert.deepEqual([backoff(policy, 1, lowest), backoff(policy, 1, highest)], [160, 240])
  assert.deepEqual([backoff(policy, 9, lowest), backoff(policy, 9, highest)], [800, 1_000])
})

test('sleep ends with its timer, and leaves no listener on the signal', async () => {
  const clock = manualClock()
  const { signal } = new AbortController()
  const sleeping = sleep(clock, 250, signal)
  assert.equal(clock.pending?.delayMs, 250)
  clock.pending.task()
  await sleeping
  assert.deepEqual(getEventListeners(signal, 'abort'), [])
})

test('an aborted signal ends sleep, and leaves no timer', async () => {
  const clock = manualClock()
  const controller = new AbortController()
  const sleeping = sleep(clock, 250, controller.signal)
  controller.abort()
  await sleeping
  await sleep(clock, 250, controller.signal)
  assert.equal(clock.pending, null)
})
