import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fc } from '../../test-support/src/fast-check.ts'
import { app, type Stream, text, topic, within } from '../src/index.ts'
import { commitOf } from '../src/state/engine.ts'
import { StateStore } from '../src/state/state-store.ts'
import type { StoreSpec } from '../src/state/store-spec.ts'
import { Task } from '../src/task.ts'
import type { TaskHost } from '../src/task-host.ts'
import { rawRecord } from '../src/test-driver.ts'
import { CountingEngine } from './counting-engine.ts'

const mark = { changelog: '', offset: 0, epoch: 0, atMs: 0 }

/** A table that has been restored with the rows `stored 0`, `stored 1` and so on. */
function restored(rows: number, valueBytes: number, maxFilterBytes: number) {
  const engine = new CountingEngine()
  const entries = new Map(Array.from({ length: rows }, (_, i) => [`stored ${i}`, Buffer.alloc(valueBytes)]))
  engine.commit(commitOf('rows', entries, mark))
  const limits = { maxCacheBytes: 0, maxFilterBytes }
  const store = new StateStore({ name: 'rows', kind: 'key-value' } as StoreSpec, engine, limits)
  const commit = () => {
    engine.commit(commitOf('rows', store.pending.changes, mark))
    store.committed()
  }
  /** Looks up keys that the store lacks, and returns the work that this causes. */
  const workFor = (keys: number) => {
    const { lookups, scanned } = engine
    for (let i = 0; i < keys; i++) assert.equal(store.get(`absent ${i}`), null)
    return { lookups: engine.lookups - lookups, scanned: engine.scanned - scanned }
  }
  return { store, entries, limits, commit, workFor }
}

test('a store finds every entry, while its filter is being filled, is complete, or is full', async () => {
  const step = fc.record({ written: fc.array(fc.nat(99)), deleted: fc.array(fc.nat(99)), misses: fc.nat(60) })
  await fc.assert(
    fc.property(fc.nat(30), fc.constantFrom(16, 40, 1_000), fc.array(step), (rows, maxBytes, steps) => {
      // The values are large, so that filling the filter takes several steps.
      const { store, entries, commit, workFor } = restored(rows, 3_000, maxBytes)
      const expected = new Set(entries.keys())
      for (const { written, deleted, misses } of steps) {
        for (const id of written.map(i => `stored ${i}`)) {
          store.put(id, Buffer.alloc(3_000))
          expected.add(id)
        }
        workFor(misses)
        for (const id of deleted.map(i => `stored ${i}`)) {
          store.put(id, null)
          expected.delete(id)
        }
        commit()
        for (const id of expected) assert.notEqual(store.get(id), null, id)
      }
    }),
    { numRuns: 200 },
  )
})

test('a filter grows with its store, and is given up when its share of the memory shrinks', () => {
  const { limits, commit, workFor } = restored(20_000, 1, 1e6)
  workFor(5_000)
  assert.deepEqual(workFor(5_000), { lookups: 0, scanned: 0 })
  limits.maxFilterBytes = 0
  commit()
  assert.deepEqual(workFor(5_000), { lookups: 5_000, scanned: 0 })
})

test('a store with too many keys for a filter is scanned less and less', () => {
  const { workFor } = restored(2_000, 1, 1_000)
  const [early, late] = [workFor(20_000).scanned, workFor(20_000).scanned]
  assert.ok(early < 10_000 && late < 1_000, `${early} and ${late} entries were read`)
})

type Words = Stream<string, string>

const steps: Record<string, (words: Words, others: Words) => void> = {
  'a count': words => words.groupByKey().count('step'),
  'a join': (words, others) => words.join('step', others, within('1h', { grace: 0 }), word => word),
}

for (const [name, build] of Object.entries(steps))
  test(`after a restart, ${name} reads the disk for hardly any new key`, () => {
    const shop = app('shop')
    const [words, others] = ['words', 'others'].map(name => shop.stream(topic(name, { value: text })))
    build(words!, others!)
    const engine = new CountingEngine()
    let next = 0
    /** Starts a task, and gives it 2,000 new keys. */
    const lookupsWith = (maxFilterBytes: number) => {
      const host = { maxCacheBytes: 10_000, maxFilterBytes, wallClockMs: 1e12, maxAheadMs: Infinity }
      const task = new Task(shop.topology.nodes, 0, engine, host as TaskHost)
      engine.lookups = 0
      for (const end = next + 2_000; next < end; next++) {
        const record = {
          key: Buffer.from(`${next}`),
          value: Buffer.from('x'),
          timestampMs: next,
          headers: [],
        }
        task.take('words', 0, rawRecord(record, next))
        if (next % 100 !== 99) continue
        task.flush()
        task.committed(new Map())
      }
      return engine.lookups
    }
    lookupsWith(0)
    const [filtered, unfiltered] = [lookupsWith(100_000), lookupsWith(0)]
    assert.ok(unfiltered >= 2_000 && filtered < 300, `${filtered} lookups instead of ${unfiltered}`)
  })
