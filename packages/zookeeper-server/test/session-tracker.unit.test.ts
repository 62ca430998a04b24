import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SessionTracker } from '../src/sessions/session-tracker.ts'

const tickMs = 100
const timeoutMs = 250

function idsOf(sessions: Iterable<{ id: bigint }>): bigint[] {
  return [...sessions].map(({ id }) => id)
}

test('sessions expire at the end of the tick in which their time is up, each once', () => {
  const tracker = new SessionTracker({ tickMs, nowMs: 0 })
  tracker.add(1n, timeoutMs, 0)
  tracker.add(2n, timeoutMs, 60)
  assert.deepEqual(tracker.expire(299), [])
  assert.deepEqual(idsOf(tracker.expire(300)), [1n])
  assert.deepEqual(idsOf(tracker.expire(1_000)), [2n])
  assert.deepEqual(tracker.expire(2_000), [])
})

test('a message extends a session, but never shortens it, and does not revive an expired one', () => {
  const tracker = new SessionTracker({ tickMs, nowMs: 0 })
  const session = tracker.add(1n, timeoutMs, 0)
  assert.equal(tracker.touch(session, timeoutMs, 200), true)
  assert.equal(tracker.touch(session, timeoutMs, 100), true)
  assert.deepEqual(tracker.expire(400), [])
  assert.deepEqual(idsOf(tracker.expire(500)), [1n])
  assert.equal(tracker.touch(session, timeoutMs, 500), false)
})

test('a removed session neither counts nor expires, while others of the same tick do', () => {
  const tracker = new SessionTracker({ tickMs, nowMs: 0 })
  for (const id of [1n, 2n, 3n]) tracker.add(id, timeoutMs, 0)
  tracker.remove(2n)
  tracker.remove(4n)
  assert.equal(tracker.size, 2)
  assert.equal(tracker.get(2n), undefined)
  assert.deepEqual(idsOf(tracker.expire(300)), [1n, 3n])
})

test('with a limit, the remaining sessions expire with the next calls', () => {
  const tracker = new SessionTracker({ tickMs, nowMs: 0 })
  for (const id of [1n, 2n, 3n]) tracker.add(id, timeoutMs, 0)
  assert.deepEqual(idsOf(tracker.expire(300, 2)), [1n, 2n])
  assert.deepEqual(idsOf(tracker.expire(300, 2)), [3n])
})
