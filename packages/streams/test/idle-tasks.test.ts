import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { getWriteBufferManagerStats } from '@harperfast/rocksdb-js'
import { until } from '../../test-support/src/until.ts'
import { RocksDbEngine } from '../src/disk/rocksdb-engine.ts'

const mebibyte = 1024 * 1024

function write(engine: RocksDbEngine, kibibytes: number): void {
  const value = Buffer.alloc(1024)
  const entries = new Map(Array.from({ length: kibibytes }, (_, i) => [`${i}`, value]))
  engine.commit({ changes: new Map([['store', entries]]), expired: new Map(), marks: new Map() })
}

test('idle tasks release their memtables when a busy task needs the memory', async t => {
  const folder = mkdtempSync(join(tmpdir(), 'idle-tasks-'))
  const engines = Array.from({ length: 7 }, (_, i) => new RocksDbEngine(join(folder, `${i}`)))
  t.after(async () => {
    for (const engine of engines) await engine.close()
    rmSync(folder, { recursive: true })
  })
  const [busy, ...idle] = engines
  // Together, they hold most of what the process may use, and each less than would make it flush by itself.
  for (const engine of idle) write(engine, 12 * 1024)
  const idleBytes = getWriteBufferManagerStats().mutableMemoryUsage
  assert.ok(idleBytes > 72 * mebibyte)
  write(busy!, 10 * 1024)
  await until(() => {
    write(busy!, 64)
    return getWriteBufferManagerStats().mutableMemoryUsage < idleBytes
  })
})
