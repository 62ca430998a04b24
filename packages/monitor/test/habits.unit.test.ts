import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { LogRecord, MetricsRecord } from '../src/records.ts'
import { countEntry, countRequests, type Habits, surprises } from '../src/rules/habits.ts'

const minuteMs = 60_000

/** Logs entries of one kind, with the given number in each minute. Returns the surprises after the last minute. */
function log(perMinute: readonly number[], template = 'a', habits: Habits = {}): string[] {
  for (const [minute, count] of perMinute.entries())
    for (let n = 0; n < count; n++)
      countEntry(habits, { template, message: 'it happens', ts: minute * minuteMs + n } as LogRecord)
  const lastMs = (perMinute.length - 1) * minuteMs
  return [...surprises(habits, lastMs).values()].map(
    ({ count, usualUpTo }) => `${count} > ${Math.round(usualUpTo)}`,
  )
}
const times = (minutes: number, count: number) => Array<number>(minutes).fill(count)
/** Nothing is unusual before a day is known. */
const aDay = times(24 * 60, 2)

test('a burst of a known kind of entry is unusual, without a threshold', () => {
  assert.deepEqual(log([...aDay, 200]), ['200 > 22'])
  assert.deepEqual(log([...aDay, 15]), [])
  // Bursts of 150 have become usual.
  assert.deepEqual(log([...aDay, ...times(30, 2).flatMap(n => [n, 150]), 200]), [])
})

test('a new kind of entry is not unusual until its rate has been learned', () => {
  assert.deepEqual(log([200]), [])
  assert.deepEqual(log([...times(10, 0), 1, ...times(10, 0), 200]), [])
})

test('a rate that has become usual is no longer reported', () => {
  assert.deepEqual(log([...aDay, ...times(2, 100)]), ['100 > 24'])
  assert.deepEqual(log([...aDay, ...times(200, 100)]), [])
})

test('a rush of requests is noticed against the usual traffic of the server', () => {
  const habits: Habits = {}
  const look = (second: number, received: number) =>
    ({ ts: second * 1000, server: 's', values: { packets_received: received } }) as unknown as MetricsRecord
  let before = look(0, 0)
  let received = 0
  const run = (from: number, to: number, perSecond: number) => {
    for (let second = from; second < to; second += 10) {
      received += perSecond * 10
      const now = look(second, received)
      countRequests(habits, now, before)
      before = now
    }
  }
  const tomorrow = 24 * 3_600
  const after = (seconds: number) => surprises(habits, (tomorrow + seconds - 1) * 1000)
  run(10, tomorrow, 100)
  assert.equal(after(0).size, 0)
  run(tomorrow, tomorrow + 60, 150)
  assert.equal(after(60).size, 0)
  run(tomorrow + 60, tomorrow + 120, 900)
  assert.equal(after(120).get('requests s')!.count, 54_000)
})

test('the number of kinds that are remembered is bounded', () => {
  const habits: Habits = {}
  for (let n = 0; n < 2_000; n++)
    countEntry(habits, { template: String(n), message: '', ts: n * minuteMs } as LogRecord)
  assert.equal(Object.keys(habits).length, 500)
  assert.ok('log 1999' in habits)
})
