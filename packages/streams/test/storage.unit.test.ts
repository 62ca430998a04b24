import assert from 'node:assert/strict'
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { cp } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { fc } from '../../test-support/src/fast-check.ts'
import { RocksDbEngine } from '../src/disk/rocksdb-engine.ts'
import { maxPlainId } from '../src/disk/rocksdb-keys.ts'
import { readEntries } from '../src/queries/reader.ts'
import { commitOf, type Engine, MemoryEngine } from '../src/state/engine.ts'
import { timestamped } from '../src/state/rows.ts'
import { SortedIds } from '../src/state/sorted-ids.ts'
import type { StoreSpec } from '../src/state/store-spec.ts'
import { Task } from '../src/task.ts'
import type { TaskHost } from '../src/task-host.ts'

/** Some are near the length from which ids are stored by hash, or beyond it. */
const id = fc
  .tuple(
    fc.constantFrom(0, 0, 0, maxPlainId - 2, maxPlainId - 2, maxPlainId, 5_000),
    fc.string({ unit: fc.constantFrom('\0', 'a', 'b', '\x7f', '\xff'), maxLength: 4 }),
  )
  .map(([length, end]) => 'a'.repeat(length) + end)
const commit = fc.record({
  changes: fc.array(fc.tuple(id, fc.option(fc.nat(255)))),
  expired: fc.option(id, { freq: 3 }),
})

test('state in memory and on disk behave alike, and the disk keeps it', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'engine-'))
  let round = 0
  await fc.assert(
    fc.property(fc.array(commit, { maxLength: 6 }), fc.tuple(id, id), async (commits, [from, to]) => {
      const dbFolder = join(folder, `${round++}`)
      const memory = new MemoryEngine()
      let disk: Engine = new RocksDbEngine(dbFolder)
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
        assert.deepEqual(rows(disk, '', '\u{ffff}'), rows(memory, '', '\u{ffff}'))
      }
      await disk.close()
      disk = new RocksDbEngine(dbFolder)
      assert.deepEqual(rows(disk, '', '\u{ffff}'), rows(memory, '', '\u{ffff}'))
      assert.deepEqual(rows(disk, from, to), rows(memory, from, to))
      assert.deepEqual(rows(disk, from, `${from}\u{ffff}`), rows(memory, from, `${from}\u{ffff}`))
      assert.deepEqual(rows(disk, `${from}\u{ffff}`, '\u{ffff}'), rows(memory, `${from}\u{ffff}`, '\u{ffff}'))
      for (const [key] of commits.flatMap(({ changes }) => changes))
        assert.deepEqual(disk.get('rows', key), memory.get('rows', key))
      assert.deepEqual(disk.markOf('changelog'), memory.markOf('changelog'))
      await disk.close()
    }),
    { numRuns: 30, seed: 1 },
  )
  rmSync(folder, { recursive: true, force: true })
})

test('stores stay separate, however many a task has, and one can be cleared alone', async t => {
  const folder = mkdtempSync(join(tmpdir(), 'engine-'))
  t.after(() => rmSync(folder, { recursive: true, force: true }))
  const engine = new RocksDbEngine(folder)
  const names = Array.from({ length: 300 }, (_, i) => `store${i}`)
  const markOf = (changelog: string) => ({ changelog, offset: 2, epoch: 1, atMs: 1 })
  const entriesOf = (name: string) => new Map(['', '\xff\xff'].map(key => [key, Buffer.from(name)]))
  for (const name of names) engine.commit(commitOf(name, entriesOf(name), markOf(name)))
  await engine.clear('store1', 'store1')
  for (const name of names) {
    const isCleared = name === 'store1'
    assert.deepEqual(new Map(engine.range(name, '', '\u{ffff}')), isCleared ? new Map() : entriesOf(name))
    assert.equal(engine.markOf(name).offset, isCleared ? 0 : 2)
  }
  await engine.close()
})

test('a crash may lose the end of a long restore, but never leaves a checkpoint without its entries', async t => {
  const parent = mkdtempSync(join(tmpdir(), 'engine-'))
  t.after(() => rmSync(parent, { recursive: true, force: true }))
  const engine = new RocksDbEngine(join(parent, 'live'))
  const afterCrash = async (offset: number, isBulk: boolean) => {
    const mark = { changelog: 'changelog', offset, epoch: 0, atMs: 0 }
    engine.commit({ ...commitOf('rows', new Map([[`${offset}`, Buffer.from('row')]]), mark), isBulk })
    // A flush deletes the old write-ahead log in the background, perhaps during the copy.
    for (const name of readdirSync(join(parent, 'live')))
      await cp(join(parent, 'live', name), join(parent, `${offset}`, name)).catch(error =>
        assert.equal(error.code, 'ENOENT'),
      )
    const image = new RocksDbEngine(join(parent, `${offset}`))
    const found = [image.markOf('changelog').offset, [...image.range('rows', '', '\u{ffff}')].length]
    await image.close()
    return found
  }
  assert.deepEqual(await afterCrash(1, false), [1, 1])
  assert.deepEqual(await afterCrash(2, true), [1, 1])
  assert.deepEqual(await afterCrash(3, false), [3, 3])
  await engine.close()
})

test('sorted ids agree with a set, whenever they are read', async () => {
  const change = fc.record({
    ids: fc.array(fc.nat(80), { maxLength: 60, size: 'max' }),
    isRead: fc.boolean(),
  })
  await fc.assert(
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
  engine.commit(commitOf('rows', new Map(rows), { changelog: '', offset: 0, epoch: 0, atMs: 0 }))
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
    readEntries(task.store(spec), undefined, { limit: 4 }).map(({ key, value }) => `${key} ${value}`),
    ['1001 old', '1002 new', '10025 new', '1003 old'],
  )
  assert.equal(read, 4)
})
