// With RocksDB, the heap of a step does not grow with its input, and the step still emits every result once.
import assert from 'node:assert/strict'
import { mkdtempDisposable } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { RocksDbEngine } from '../src/disk/rocksdb-engine.ts'
import { app, type Stream, session, sliding, text, topic, within } from '../src/index.ts'
import { Task } from '../src/task.ts'
import type { TaskHost } from '../src/task-host.ts'
import { rawRecord } from '../src/test-driver.ts'

setFlagsFromString('--expose-gc')
const collectGarbage = runInNewContext('gc') as () => void

type Words = Stream<string, string>
const records = 45_000
const closing = { grace: 0, emit: 'close' } as const

interface Case {
  keys: number
  build(words: Words, others: Words): { peek(action: () => void): unknown }
}

const cases: Record<string, Case> = {
  'a few long sessions': {
    keys: 1_000,
    build: words => words.groupByKey().window(session('1h', closing)).count('step').toStream(),
  },
  'many sliding windows': {
    keys: records,
    build: words =>
      words
        .groupByKey()
        .window(sliding('1m', { ...closing, grace: '1h' }))
        .count('step')
        .toStream(),
  },
  'many unmatched records': {
    keys: records,
    build: (words, others) => words.leftJoin('step', others, within('1h', { grace: 0 }), word => word),
  },
  'many suppressed rows': {
    keys: records,
    build: words => words.toTable('rows').suppress('step', '1h').toStream(),
  },
}

for (const [name, { keys, build }] of Object.entries(cases))
  test(`${name} take a bounded part of the heap`, async t => {
    await using folder = await mkdtempDisposable(join(tmpdir(), 'streams-heap-'))
    const engine = new RocksDbEngine(join(folder.path, 'task'))
    try {
      const shop = app('shop')
      let results = 0
      const [words, others] = ['words', 'others'].map(name => shop.stream(topic(name, { value: text })))
      build(words!, others!).peek(() => results++)
      const host = { maxCacheBytes: 500_000, wallClockMs: 1e12, maxAheadMs: Infinity } as TaskHost
      const task = new Task(shop.topology.nodes, 0, engine, host)
      const take = (key: string, timestampMs: number) =>
        task.take(
          'words',
          0,
          rawRecord({ key: Buffer.from(key), value: Buffer.from('x'), timestampMs, headers: [] }, 0),
        )
      const heapAfter = (from: number, to: number) => {
        for (let i = from; i < to; i++) {
          take(`${i % keys}`, 100_000 + i)
          if (i % 5_000 !== 4_999) continue
          task.flush()
          task.committed(new Map())
        }
        collectGarbage()
        return process.memoryUsage().heapUsed
      }
      const beforeBytes = heapAfter(0, 20_000)
      const grownBytes = heapAfter(20_000, records) - beforeBytes
      t.diagnostic(`${(grownBytes / 1e6).toFixed(1)} MB`)
      assert.ok(grownBytes < 3e6, `the heap has grown by ${grownBytes} bytes`)
      take('last', 1e9)
      assert.deepEqual([results, task.failures], [keys, []])
    } finally {
      await engine.close()
    }
  })
