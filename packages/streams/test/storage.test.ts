import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import fc from 'fast-check'
import { readEntries } from '../src/queries/reader.ts'
import { type Engine, MemoryEngine } from '../src/state/engine.ts'
import { LmdbEngine } from '../src/state/lmdb-engine.ts'
import { timestamped } from '../src/state/rows.ts'
import { SortedIds } from '../src/state/sorted-ids.ts'
import type { StoreSpec } from '../src/state/store-spec.ts'
import { Task, type TaskHost } from '../src/task.ts'

/** Some are near the longest key of LMDB, or beyond it. */
const id = fc
  .tuple(
    fc.constantFrom(0, 0, 0, 1_893, 1_975, 1_975, 5_000),
    fc.string({ unit: fc.constantFrom('\0', 'a', 'b', '\x7f', '\xff'), maxLength: 4 }),
  )
  .map(([length, end]) => 'a'.repeat(length) + end)
const commit = fc.record({
  changes: fc.array(fc.tuple(id, fc.option(fc.nat(255)))),
  expired: fc.option(id, { freq: 3 }),
})

test('state in memory and on disk are alike, and the disk keeps it', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'engine-'))
  let round = 0
  await fc.assert(
    fc.asyncProperty(fc.array(commit, { maxLength: 6 }), fc.tuple(id, id), async (commits, [from, to]) => {
      const place = join(folder, `${round++}`)
      const memory = new MemoryEngine()
      let disk: Engine = new LmdbEngine(place)
      const rows = (engine: Engine, start: string, end: string) =>
        [...engine.range('rows', start, end)].map(([key, value]) => [key, value[0]])
      for (const [i, { changes, expired }] of commits.entries()) {
        const entries = changes.map(
          ([key, value]) => [key, value === null ? null : Buffer.from([value])] as const,
        )
        const all = {
          changes: new Map([['rows', new Map(entries)]]),
          expired: new Map(expired === null ? [] : [['rows', expired]]),
          marks: new Map([['rows', { changelog: 'changelog', offset: i, epoch: 7, atMs: 1_000 * i }]]),
        }
        memory.commit(all)
        disk.commit(all)
      }
      await disk.close()
      disk = new LmdbEngine(place)
      assert.deepEqual(rows(disk, '', '\u{ffff}'), rows(memory, '', '\u{ffff}'))
      assert.deepEqual(rows(disk, from, to), rows(memory, from, to))
      assert.deepEqual(rows(disk, from, `${from}\u{ffff}`), rows(memory, from, `${from}\u{ffff}`))
      for (const [key] of commits.flatMap(({ changes }) => changes))
        assert.deepEqual(disk.get('rows', key), memory.get('rows', key))
      assert.deepEqual(disk.markOf('changelog'), memory.markOf('changelog'))
      await disk.close()
    }),
    { numRuns: 30 },
  )
  rmSync(folder, { recursive: true, force: true })
})

test('state that another instance has opened since does not count as safe from a power failure', {
  skip: process.platform !== 'linux',
}, async t => {
  const folder = mkdtempSync(join(tmpdir(), 'engine-'))
  t.after(() => rmSync(folder, { recursive: true, force: true }))
  const isSafe = () => readFileSync(join(folder, 'written-since'), 'utf8') === 'on disk'
  const [former, next] = [new LmdbEngine(folder), new LmdbEngine(folder)]
  await former.close()
  assert.equal(isSafe(), false)
  await next.close()
  assert.equal(isSafe(), true)
})

test('an instance that stood still does not overwrite what its successor has stored in the same folder', async t => {
  const folder = mkdtempSync(join(tmpdir(), 'engine-'))
  t.after(() => rmSync(folder, { recursive: true, force: true }))
  const store = (engine: Engine, count: string, offset: number) =>
    engine.commit({
      changes: new Map([['counts', new Map([['tea', Buffer.from(count)]])]]),
      expired: new Map(),
      marks: new Map([['counts', { changelog: 'changelog', offset, epoch: 0, atMs: 0 }]]),
    })
  const [former, next] = [new LmdbEngine(folder), new LmdbEngine(folder)]
  store(former, '1', 1)
  store(next, '3', 3)
  store(former, '2', 2)
  assert.deepEqual([`${next.get('counts', 'tea')}`, next.markOf('changelog').offset], ['3', 3])
  // A table goes back when somebody resets the offsets of its topic.
  store(next, '1', 1)
  assert.equal(`${next.get('counts', 'tea')}`, '1')
  await Promise.all([former.close(), next.close()])
})

test('a restore that needs several transactions stores all entries, and their mark', async t => {
  const folder = mkdtempSync(join(tmpdir(), 'engine-'))
  t.after(() => rmSync(folder, { recursive: true, force: true }))
  const engine = new LmdbEngine(folder)
  for (const count of [0, 8_192, 20_000]) {
    const entries = new Map(Array.from({ length: count }, (_, i) => [`${i}`, Buffer.from(`${count}`)]))
    const mark = { changelog: 'changelog', offset: count + 1, epoch: 1, atMs: 1 }
    engine.load('rows', entries, mark)
    assert.deepEqual(new Map(engine.range('rows', '', '\u{ffff}')), entries)
    assert.deepEqual(engine.markOf('changelog'), mark)
  }
  await engine.close()
})

test('sorted ids agree with a set, whenever they are read', () => {
  const change = fc.record({
    ids: fc.array(fc.nat(80), { maxLength: 60, size: 'max' }),
    isRead: fc.boolean(),
  })
  fc.assert(
    fc.property(fc.array(change), changes => {
      const [sorted, set] = [new SortedIds(), new Set<string>()]
      for (const { ids, isRead } of changes) {
        for (const one of ids.map(String)) {
          if (set.delete(one)) sorted.remove(one)
          else {
            set.add(one)
            sorted.add(one)
          }
        }
        const expected = [...set].filter(one => one >= '2' && one < '7').sort()
        if (isRead) assert.deepEqual([...sorted.between('2', '7')], expected)
      }
    }),
  )
})

test('a query with a limit reads no more of a table than that, and sees uncommitted changes', () => {
  const engine = new MemoryEngine()
  const row = (key: string, value: string) => [key, timestamped(Buffer.from(value), 0)] as const
  const rows = Array.from({ length: 1_000 }, (_, i) => row(`${1_000 + i}`, 'old'))
  engine.load('rows', new Map(rows), { changelog: '', offset: 0, epoch: 0, atMs: 0 })
  let read = 0
  const range = engine.range.bind(engine)
  engine.range = function* (...args) {
    for (const entry of range(...args)) {
      read++
      yield entry
    }
  }
  const spec = { name: 'rows', kind: 'key-value' } as StoreSpec
  const task = new Task([], 0, engine, {} as TaskHost)
  task.store(spec).put('1000', null)
  for (const key of ['1002', '10025']) task.store(spec).put(...row(key, 'new'))
  assert.deepEqual(
    readEntries(task, spec, undefined, { limit: 4 }).map(({ key, value }) => `${key} ${value}`),
    ['1001 old', '1002 new', '10025 new', '1003 old'],
  )
  assert.equal(read, 4)
})
