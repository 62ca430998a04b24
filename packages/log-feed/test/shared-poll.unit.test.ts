import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { nodeClock } from '@vivarium/platform/node'
import { SharedPoll } from '../src/node/shared-poll.ts'

/** Replaces the timers and the monotonic clock, which starts at 30 ms. */
function fakeTime(t: TestContext) {
  let nowMs = 30
  t.mock.timers.enable({ apis: ['setTimeout'] })
  t.mock.method(nodeClock, 'monotonicMs', () => nowMs)
  return {
    now: () => nowMs,
    passUntil(endMs: number) {
      while (nowMs < endMs) {
        nowMs++
        t.mock.timers.tick(1)
      }
    },
  }
}

test('tasks that were added at different times are called together, at the multiples of the interval', t => {
  const time = fakeTime(t)
  const poll = new SharedPoll(250)
  const calls: string[] = []
  poll.add(() => calls.push(`first at ${time.now()}`))
  time.passUntil(140)
  poll.add(() => calls.push(`second at ${time.now()}`))
  time.passUntil(600)
  assert.deepEqual(calls, ['first at 250', 'second at 250', 'first at 500', 'second at 500'])
})

test('a stopped task is not called again, and polling resumes when another task is added later', t => {
  const time = fakeTime(t)
  const poll = new SharedPoll(250)
  const calls: string[] = []
  const stop = poll.add(() => calls.push(`first at ${time.now()}`))
  time.passUntil(300)
  stop()
  time.passUntil(900)
  poll.add(() => calls.push(`second at ${time.now()}`))
  time.passUntil(1_100)
  assert.deepEqual(calls, ['first at 250', 'second at 1000'])
})
