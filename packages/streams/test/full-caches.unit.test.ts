// A task evicts items from its caches when they take too much memory. That must not change its results.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { MemoryEngine } from '../src/state/engine.ts'
import { Task } from '../src/task.ts'
import type { TaskHost } from '../src/task-host.ts'
import { rawRecord } from '../src/test-driver.ts'
import { type Input, randomInput } from './kafka-streams-answers.ts'
import { appOf } from './topologies.ts'

const bytesOf = (text: string | null) => (text === null ? null : Buffer.from(text))

/** Runs a topology of one task, and commits after each record. */
function resultsOf(name: string, input: readonly Input[], maxCacheBytes: number): string[] {
  const results: string[] = []
  const send: TaskHost['send'] = (_topic, _place, key, value) => results.push(`${key} ${value}`)
  const { nodes } = appOf(name).topology
  const host = {
    send,
    maxCacheBytes,
    wallClockMs: 0,
    maxAheadMs: Infinity,
    warn: (_: string) => {},
  } as TaskHost
  const task = new Task(nodes, 0, new MemoryEngine(), host)
  const topics = nodes.flatMap(({ source }) => source?.topics ?? [])
  for (const [offset, { topic, key, value, timestampMs }] of input.entries()) {
    const record = { key: bytesOf(key), value: bytesOf(value), timestampMs, headers: [] }
    if (topics.includes(topic)) task.take(topic, 0, rawRecord(record, offset))
    task.flush()
    task.committed(new Map())
  }
  return results
}

const names = [
  'session',
  'sessionClosed',
  'sliding',
  'slidingClosed',
  'streamJoin',
  'streamLeftJoin',
  'streamOuterJoin',
  'historyLookup',
  'count',
]

for (const name of names)
  test(`${name} writes the same output when its cache is always full`, () => {
    for (let seed = 1; seed <= 20; seed++) {
      const input = randomInput(seed, name)
      const expected = resultsOf(name, input, Infinity)
      assert.ok(expected.length > 0, `seed ${seed} has results`)
      assert.deepEqual(resultsOf(name, input, 0), expected, `seed ${seed}`)
    }
  })
