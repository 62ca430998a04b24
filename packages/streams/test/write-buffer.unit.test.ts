import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fc } from '../../test-support/src/fast-check.ts'
import { app, text, topic, tumbling } from '../src/index.ts'
import { type Commit, commitOf, MemoryEngine, StorageError, type TaskEngine } from '../src/state/engine.ts'
import { BufferedEngine, maxWriteDelayMs, WriteBuffer } from '../src/state/write-buffer.ts'
import { Task } from '../src/task.ts'
import type { TaskHost } from '../src/task-host.ts'
import { rawRecord } from '../src/test-driver.ts'
import { CountingEngine } from './counting-engine.ts'

const stoppedClock = { monotonicMs: () => 0 }
const markAt = (offset: number, atMs = 0) => ({ changelog: 'changelog', offset, epoch: 0, atMs })
const rowsIn = (engine: TaskEngine, from = '', to = '\u{ffff}') => [...engine.range('rows', from, to)]
const numbers = (count: number) => Array.from({ length: count }, (_, i) => `${100_000 + i}`)

function writing(ids: readonly string[], bytes: number | null, mark = markAt(1)): Commit {
  return commitOf('rows', new Map(ids.map(id => [id, bytes === null ? null : Buffer.alloc(bytes)])), mark)
}

function bufferedBy(buffer: WriteBuffer) {
  const disk = new CountingEngine()
  return { disk, buffered: new BufferedEngine(disk, buffer) }
}

const id = fc.string({ unit: fc.constantFrom('\0', 'a', '\xff'), maxLength: 2 })
const step = fc.record({
  changes: fc.array(fc.tuple(id, fc.option(fc.uint8Array({ maxLength: 3 }), { freq: 3 }))),
  expired: fc.option(id, { freq: 2 }),
  bounds: fc.tuple(id, id),
})

test('a task reads all its commits, and the disk has exactly those up to its checkpoint', async () => {
  await fc.assert(
    fc.property(fc.array(step), fc.constantFrom(0, 500, 1_000, 1e6), (steps, maxBytes) => {
      const direct = new MemoryEngine()
      const { disk, buffered } = bufferedBy(new WriteBuffer(maxBytes, stoppedClock))
      const history = [rowsIn(direct)]
      for (const { changes, expired, bounds } of steps) {
        const entries = new Map(changes.map(([key, value]) => [key, value && Buffer.from(value)]))
        const commit = {
          ...commitOf('rows', entries, markAt(history.length)),
          expired: new Map(expired === null ? [] : [['rows', expired]]),
        }
        direct.commit(commit)
        buffered.commit(commit)
        history.push(rowsIn(direct))
        assert.deepEqual(rowsIn(buffered), rowsIn(direct))
        assert.deepEqual(rowsIn(buffered, ...bounds), rowsIn(direct, ...bounds))
        for (const key of bounds) assert.deepEqual(buffered.get('rows', key), direct.get('rows', key))
        assert.deepEqual(rowsIn(disk), history[disk.markOf('changelog').offset])
      }
      buffered[Symbol.dispose]()
      assert.deepEqual([rowsIn(disk), disk.markOf('changelog').offset], [rowsIn(direct), steps.length])
    }),
    { numRuns: 300 },
  )
})

test('windows that expire while they wait never reach the disk', () => {
  const shop = app('shop')
  let results = 0
  shop
    .stream(topic('words', { value: text }))
    .groupByKey()
    .window(tumbling('1s', { grace: 0, emit: 'close' }))
    .count('counts')
    .toStream()
    .peek(() => results++)
  const countWith = (maxBytes: number) => {
    const { disk, buffered } = bufferedBy(new WriteBuffer(maxBytes, stoppedClock))
    const host = { maxCacheBytes: 1e6, wallClockMs: 1e12, maxAheadMs: Infinity } as TaskHost
    const task = new Task(shop.topology.nodes, 0, buffered, host)
    results = 0
    for (let i = 0; i < 10_000; i++) {
      const record = {
        key: Buffer.from(`${i % 10}`),
        value: Buffer.from('x'),
        timestampMs: 10 * i,
        headers: [],
      }
      task.take('words', 0, rawRecord(record, i))
      if (i % 20 !== 19) continue
      task.flush()
      task.committed(new Map())
    }
    buffered.write()
    return { results, writes: disk.writes }
  }
  assert.deepEqual(countWith(0), { results: 990, writes: 5_000 })
  assert.deepEqual(countWith(100_000), { results: 990, writes: 20 })
})

test('all tasks share one limit, and the largest makes room', () => {
  const buffer = new WriteBuffer(100_000, stoppedClock)
  const [small, large, last] = [bufferedBy(buffer), bufferedBy(buffer), bufferedBy(buffer)]
  const writes = () => [small, large, last].map(({ disk }) => disk.writes)
  small.buffered.commit(writing(['a'], 20_000))
  for (let i = 0; i < 10; i++) large.buffered.commit(writing(['a'], 60_000))
  assert.deepEqual(writes(), [0, 0, 0])
  last.buffered.commit(writing(['a'], 30_000))
  assert.deepEqual(writes(), [0, 1, 0])
  for (const { buffered } of [small, large, last]) buffered[Symbol.dispose]()
  assert.deepEqual([writes(), buffer.bytes], [[1, 1, 1], 0])
})

test('changes wait for a limited time, also if their task keeps committing or has become idle', () => {
  let nowMs = 0
  const buffer = new WriteBuffer(1e6, { monotonicMs: () => nowMs })
  const [busy, idle] = [bufferedBy(buffer), bufferedBy(buffer)]
  const writesAfterTurn = () => {
    buffer.writeDue()
    return [busy.disk.writes, idle.disk.writes]
  }
  for (const { buffered } of [busy, idle]) buffered.commit(writing(['a'], 1))
  nowMs = maxWriteDelayMs - 1
  busy.buffered.commit(writing(['a'], 1))
  assert.deepEqual(writesAfterTurn(), [0, 0])
  nowMs++
  assert.deepEqual(writesAfterTurn(), [1, 0])
  assert.deepEqual(writesAfterTurn(), [1, 1])
})

test('a task does not collect so many entries that writing them would stall its instance', () => {
  const buffer = new WriteBuffer(1e9, stoppedClock)
  const { disk, buffered } = bufferedBy(buffer)
  const writesAfter = (ids: readonly string[]) => {
    buffered.commit(writing(ids, 1))
    buffer.writeDue()
    return disk.writes
  }
  assert.deepEqual([writesAfter(numbers(20_000)), writesAfter(['one more'])], [0, 20_001])
})

test('a checkpoint from the day before is replaced without delay', () => {
  const buffer = new WriteBuffer(1e6, stoppedClock)
  const { disk, buffered } = bufferedBy(buffer)
  disk.commit(writing([], 1, markAt(1, 1_000)))
  for (const offset of [2, 3]) {
    buffered.commit(writing(['a'], 1, markAt(offset, 86_400_000)))
    buffer.writeDue()
  }
  assert.equal(disk.markOf('changelog').offset, 2)
})

test('a store that is used as a queue does not read its deleted entries again and again', () => {
  const buffer = new WriteBuffer(1e9, stoppedClock)
  const { disk, buffered } = bufferedBy(buffer)
  disk.commit(writing(numbers(2_000), 1))
  for (const expected of numbers(2_000)) {
    const [first] = buffered.range('rows', '', '\u{ffff}')
    assert.equal(first![0], expected)
    buffered.commit(writing([expected], null))
    buffer.writeDue()
  }
  assert.ok(disk.scanned < 200_000, `${disk.scanned} entries were read`)
})

test('after a failed write, the changes stay readable, and the other tasks do not touch the closed state', () => {
  const buffer = new WriteBuffer(1_000, stoppedClock)
  const { disk, buffered } = bufferedBy(buffer)
  disk.commit = () => {
    throw new StorageError('the disk is full')
  }
  assert.throws(() => buffered.commit(writing(['a'], 2_000)), StorageError)
  assert.equal(buffered.get('rows', 'a')?.length, 2_000)
  assert.throws(() => buffered[Symbol.dispose](), StorageError)
  bufferedBy(buffer).buffered.commit(writing(['a'], 1_500))
  assert.equal(buffer.bytes, 0)
})
