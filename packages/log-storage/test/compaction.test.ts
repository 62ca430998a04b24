import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { buildBatch, decodeRecords, encodeStored, endTxnMarker } from '@vivarium/kafka-protocol'
import { createLog, silentLog } from '@vivarium/platform'
import { nodeClock, nodeDisk } from '@vivarium/platform/node'
import { type Compact, compactInline } from '../src/compaction/compaction.ts'
import { LogCleaner } from '../src/compaction/log-cleaner.ts'
import { compactInThreads, LogDirectory, type PartitionLog, type TopicLogConfig } from '../src/index.ts'
import type { LogCatalogue } from '../src/log-catalogue.ts'
import { superfluousSnapshots } from '../src/producers/producer-snapshots.ts'
import { SimulatedDirectory, smallLog } from './simulated-directory.ts'

const budget = { mapBytes: 1_000_000, mapLoadFactor: 0.9, bufferBytes: 4096, bytesPerSecond: 1e9 }
const hour = 3_600_000

class CompactedLog {
  readonly directory = new SimulatedDirectory(1)
  readonly config: Partial<TopicLogConfig>
  log!: PartitionLog

  constructor(config: Partial<TopicLogConfig>) {
    this.config = { cleanupPolicy: ['compact'], minCleanableDirtyRatio: 0, segmentBytes: 400, ...config }
  }

  static async open(config: Partial<TopicLogConfig> = {}): Promise<CompactedLog> {
    const self = new CompactedLog(config)
    const opened = await self.directory.open(self.config)
    self.log = await self.directory.run(opened.create('t', 0))
    return self
  }

  /** `key=value` each; `key` alone is a tombstone. */
  append(records: string, options: Partial<Parameters<typeof buildBatch>[0]> = {}): void {
    const built = records.split(' ').map((text, i) => {
      const [key, value] = text.split('=')
      return {
        key: Buffer.from(key!),
        value: value === undefined ? null : Buffer.from(value),
        timestampMs: 1000 + i,
      }
    })
    if (options.isTransactional) this.log.producers.admitTransaction(options.producerId!, 0)
    this.log.appendAsLeader(buildBatch({ records: built, ...options }), 0, 'client')
  }

  end(producerId: number, type: 'commit' | 'abort'): void {
    const key = Buffer.from([0, 0, 0, type === 'commit' ? 1 : 0])
    const value = encodeStored(endTxnMarker, 0, { coordinatorEpoch: 0 })
    const marker = { records: [{ key, value, timestampMs: 1 }], producerId, producerEpoch: 0 }
    this.log.appendAsLeader(
      buildBatch({ ...marker, isTransactional: true, isControl: true }),
      0,
      'coordinator',
    )
  }

  /** Advances the log start offset without deleting segments, whose deletion can lag behind it. */
  raiseStartOnly(offset: number): void {
    const { catalogue } = this.log as unknown as { catalogue: LogCatalogue }
    catalogue.raiseStart(offset)
  }

  /** Fills the last segment, so that everything before it can be compacted, and then compacts. */
  async compact(allowed = budget): Promise<void> {
    this.append(`filler=${'.'.repeat(300)}`)
    await this.directory.run(this.log.flush())
    this.log.highWatermark = this.log.logEndOffset
    const { disk, clock } = this.directory.doors
    await this.directory.run(
      this.log.compact(compactInline(disk, clock), allowed, new AbortController().signal),
    )
  }

  async contents(): Promise<string> {
    const found: string[] = []
    const { log } = this
    for (let at = log.logStartOffset; at < log.logEndOffset; ) {
      const [bytes] = await this.directory.run(log.read(at, 1, log.logEndOffset))
      if (bytes === undefined) break
      for (const record of decodeRecords(bytes)) {
        const isMarker = (bytes[22]! & 32) !== 0
        const text = isMarker
          ? 'marker'
          : record.value === null
            ? `${record.key}`
            : `${record.key}=${record.value}`
        if (!text.startsWith('filler')) found.push(`${record.offset}:${text}`)
      }
      at = Number(bytes.readBigInt64BE(0)) + bytes.readInt32BE(23) + 1
    }
    return found.join(' ')
  }
}

test('the newest record of each key stays, at its offset', async () => {
  const t = await CompactedLog.open()
  t.append('a=1 b=1 c=1')
  t.append('a=2')
  t.append('b=2 d=1')
  await t.compact()
  assert.equal(await t.contents(), '2:c=1 3:a=2 4:b=2 5:d=1')
  t.append('c=2 a=3')
  await t.compact()
  assert.equal(await t.contents(), '4:b=2 5:d=1 7:c=2 8:a=3')
})

for (const when of ['before', 'during'])
  test(`a compaction that loses its segments ends without an error, if the log start offset rose ${when} it`, async () => {
    const t = await CompactedLog.open()
    const { log, directory } = t
    for (const key of ['a', 'a', 'b', 'b', 'filler']) t.append(`${key}=${'.'.repeat(300)}`)
    await directory.run(log.flush())
    log.highWatermark = log.logEndOffset
    if (when === 'before') t.raiseStartOnly(2)
    const { disk, clock } = directory.doors
    const compactAfterDeletion: Compact = async (...job) => {
      await log.deleteRecordsBefore(2)
      return compactInline(disk, clock)(...job)
    }
    await directory.run(log.compact(compactAfterDeletion, budget, new AbortController().signal))
    await t.compact()
    assert.equal(await t.contents(), `3:b=${'.'.repeat(300)}`)
  })

test('a failed compaction is reported while the segments before the log start offset still exist', async () => {
  const t = await CompactedLog.open()
  const { log, directory } = t
  for (const key of ['a', 'a', 'b', 'filler']) t.append(`${key}=${'.'.repeat(300)}`)
  await directory.run(log.flush())
  log.highWatermark = log.logEndOffset
  t.raiseStartOnly(2)
  const fail: Compact = () => Promise.reject(new Error('ENOSPC'))
  await assert.rejects(directory.run(log.compact(fail, budget, new AbortController().signal)), /ENOSPC/)
})

test('compaction leaves one producer snapshot for each segment, and removes older leftovers', async () => {
  const t = await CompactedLog.open()
  const { disk } = t.directory.machine
  disk.install('/logs/t-0/00000000000000000001.snapshot', t.log.producers.encode())
  for (let round = 0; round < 20; round++) {
    t.append(`a=${round} b=${round}`)
    await t.compact()
  }
  const snapshots = [...disk.image().keys()].flatMap(path => /(\d+)\.snapshot$/.exec(path)?.[1] ?? [])
  assert.deepEqual(
    snapshots.sort().map(Number),
    t.log.segments.slice(1).map(({ baseOffset }) => baseOffset),
  )
})

test('a producer snapshot stays for as long as a recovery or a truncation could start from it', () => {
  assert.deepEqual(superfluousSnapshots([5, 10, 15, 20, 25], [10, 20]), [5, 15])
  assert.deepEqual(superfluousSnapshots([10, 15], [10, 20]), [])
  assert.deepEqual(superfluousSnapshots([5, 15, 20], [10, 20]), [])
})

test('a tombstone removes its key immediately, and is removed itself after delete.retention.ms', async () => {
  const t = await CompactedLog.open({ deleteRetentionMs: hour })
  t.append('a=1 b=1')
  t.append('a c=1')
  await t.compact()
  assert.equal(await t.contents(), '1:b=1 2:a 3:c=1')
  await t.directory.world.pass(hour / 2)
  await t.compact()
  assert.equal(await t.contents(), '1:b=1 2:a 3:c=1')
  await t.directory.world.pass(hour)
  await t.compact()
  assert.equal(await t.contents(), '1:b=1 3:c=1')
})

for (const restarts of [false, true])
  test(`an expired tombstone is removed without further writes${restarts ? ', even after a restart' : ''}`, async () => {
    const t = await CompactedLog.open({ deleteRetentionMs: hour, minCleanableDirtyRatio: 0.5 })
    t.append('a=1 b=1')
    t.append('a c=1')
    await t.compact()
    const { directory } = t
    /** Lets the cleaner run for a while, and returns the number of its compactions. */
    const clean = async (forMs: number) => {
      if (restarts) {
        directory.machine.kill()
        t.log = (await directory.open(t.config)).get('t', 0)!
        t.log.highWatermark = t.log.logEndOffset
        await directory.run(t.log.flush())
      }
      const { disk, clock } = directory.doors
      let count = 0
      const settings = { isEnabled: true, threads: 1, backoffMs: 60_000, ...budget }
      const cleaner = new LogCleaner(
        { disk, clock, log: silentLog },
        settings,
        () => [t.log],
        (...job) => {
          count++
          return compactInline(disk, clock)(...job)
        },
      )
      cleaner.start()
      await directory.world.pass(forMs)
      await directory.run(cleaner.stop())
      return count
    }
    assert.deepEqual([await clean(hour / 2), await t.contents()], [0, '1:b=1 2:a 3:c=1'])
    assert.deepEqual([await clean(hour), await t.contents()], [1, '1:b=1 3:c=1'])
    assert.equal(await clean(hour), 0)
  })

const interruptions: Record<string, (log: PartitionLog) => unknown> = {
  'a truncation': log => log.truncateTo(5),
  'a deletion of records': log => log.deleteRecordsBefore(30),
  'the end of the log': log => log.abandon(),
  'another cleanup policy': log => {
    log.config = { ...log.config, cleanupPolicy: ['delete'] }
  },
}

for (const [name, interrupt] of Object.entries(interruptions))
  test(`${name} ends a compaction without an error`, async () => {
    for (let afterMs = 1; afterMs < 150; afterMs += 7) {
      const t = await CompactedLog.open({ fileDeleteDelayMs: 0 })
      for (let i = 0; i < 40; i++) t.append(`key${i % 5}=${i}`)
      const { directory, log } = t
      await directory.run(log.flush())
      log.highWatermark = log.logEndOffset
      const { disk, clock } = directory.doors
      const compacted = log.compact(compactInline(disk, clock), budget, new AbortController().signal)
      await directory.world.pass(afterMs)
      await directory.run(Promise.all([compacted, interrupt(log)]))
      assert.deepEqual([log.failure, directory.failures], [null, []], `after ${afterMs} ms`)
    }
  })

test('records of aborted transactions are removed, and their markers when no reader needs them any more', async () => {
  const t = await CompactedLog.open({ deleteRetentionMs: hour })
  const transaction = (producerId: number, baseSequence: number) => ({
    producerId,
    producerEpoch: 0,
    baseSequence,
    isTransactional: true,
  })
  t.append('a=1')
  t.append('a=2 b=2', transaction(7, 0))
  t.append('c=3', transaction(8, 0))
  t.end(7, 'abort')
  t.end(8, 'commit')
  t.append('d=1', transaction(7, 2))
  t.append('d=2', transaction(8, 1))
  t.end(7, 'commit')
  t.end(8, 'commit')
  await t.compact()
  assert.equal(await t.contents(), '0:a=1 3:c=3 4:marker 5:marker 7:d=2 8:marker 9:marker')
  assert.equal((await t.directory.run(t.log.abortedTransactions(0, 5))).length, 1)
  // The next pass finds no data of the aborted transaction, but its marker stays for delete.retention.ms.
  await t.compact()
  await t.directory.world.pass(2 * hour)
  await t.compact()
  // The last batch of producer 7 stays without its record, because it holds the producer's sequence. So does
  // its marker.
  assert.equal(await t.contents(), '0:a=1 3:c=3 5:marker 7:d=2 8:marker 9:marker')
  assert.equal((await t.directory.run(t.log.abortedTransactions(0, 100))).length, 0)
  t.directory.machine.kill()
  t.log = (await t.directory.open(t.config)).get('t', 0)!
  assert.throws(() => t.append('e=1', transaction(7, 5)), /but 3 was expected/)
  t.append('e=1', transaction(7, 3))
})

test('a marker outlives its transaction’s records by delete.retention.ms, so that slow readers learn the outcome', async () => {
  const t = await CompactedLog.open({ deleteRetentionMs: hour })
  for (const baseSequence of [0, 1]) {
    t.append(`a=${baseSequence}`, { producerId: 7, producerEpoch: 0, baseSequence, isTransactional: true })
    t.end(7, 'commit')
  }
  // The first pass removes the old record, and the second gives its marker a delete horizon.
  await t.compact()
  await t.compact()
  await t.directory.world.pass(hour / 2)
  await t.compact()
  assert.deepEqual([await t.contents(), t.log.expiredTombstones.endOffset], ['1:marker 2:a=1 3:marker', 0])
  await t.directory.world.pass(hour)
  await t.compact()
  assert.deepEqual([await t.contents(), t.log.expiredTombstones.endOffset], ['2:a=1 3:marker', 2])
})

test('the result of a compaction survives a power loss', async () => {
  const t = await CompactedLog.open()
  for (let i = 0; i < 100; i++) t.append(`key${i % 50}=${i} same=${i}`)
  await t.compact()
  const compacted = await t.contents()
  t.directory.machine.losePower()
  t.log = (await t.directory.open(t.config)).get('t', 0)!
  assert.equal(await t.contents(), compacted)
})

test('a transaction replaces older values only once a power loss cannot undo its commit', async () => {
  const t = await CompactedLog.open()
  t.append('a=1')
  t.append('a=2', { producerId: 7, producerEpoch: 0, baseSequence: 0, isTransactional: true })
  t.append(`filler=${'.'.repeat(220)}`)
  await t.directory.run(t.log.flush())
  t.end(7, 'commit')
  await t.directory.run(t.log.written())
  t.log.highWatermark = t.log.logEndOffset
  const { disk, clock } = t.directory.doors
  await t.directory.run(t.log.compact(compactInline(disk, clock), budget, new AbortController().signal))
  assert.equal(await t.contents(), '1:a=2 3:marker')
  assert.equal(t.log.recoveryPoint, t.log.logEndOffset, 'the marker is synced')
})

test('a compaction fails at a batch with a wrong checksum, instead of giving the damage a valid one', async () => {
  const t = await CompactedLog.open()
  t.append('a=1 b=intact')
  t.append('a=2')
  await t.directory.run(t.log.flush())
  const { disk } = t.directory.machine
  const path = '/logs/t-0/00000000000000000000.log'
  const damaged = Buffer.from(disk.image().get(path)!)
  damaged.write('broken', damaged.indexOf('intact'))
  disk.tamper(path, damaged)
  await assert.rejects(t.compact(), /corrupt|checksum|CRC/)
  assert.deepEqual(disk.image().get(path), damaged)
})

test('keys that do not fit into memory are compacted in several passes', async () => {
  const t = await CompactedLog.open()
  for (let i = 0; i < 200; i++) t.append(`key${i % 50}=${i}`)
  const small = { ...budget, mapBytes: 24 * 20 }
  for (let pass = 0; pass < 20; pass++) await t.compact(small)
  const records = (await t.contents()).split(' ')
  assert.deepEqual(
    records,
    Array.from({ length: 50 }, (_, i) => `${150 + i}:key${i}=${150 + i}`),
  )
})

test('repeated compactions keep a log within bounds', async () => {
  const t = await CompactedLog.open({ segmentBytes: 2000 })
  for (let round = 0; round < 20; round++) {
    for (let i = 0; i < 100; i++) t.append(`key${i % 10}=${round}`)
    await t.compact()
    assert.ok(t.log.sizeBytes < 12_000, `${t.log.sizeBytes} bytes in ${t.log.segmentCount} segments`)
  }
})

test('compaction in another thread has the same result, and can be stopped', async t => {
  const path = mkdtempSync(join(tmpdir(), 'vivarium-compaction-'))
  t.after(() => rmSync(path, { recursive: true }))
  const directory = await LogDirectory.open(
    { disk: nodeDisk, clock: nodeClock, log: silentLog },
    {
      path,
      brokerId: 1,
      clusterId: 'c',
      configOf: () => ({ ...smallLog, cleanupPolicy: ['compact'] }),
      onFailure: error => assert.fail(error),
    },
  )
  const log = await directory.create('t', 0)
  for (let i = 0; i < 100; i++) {
    const records = [{ key: Buffer.from(`${i % 5}`), value: Buffer.from(`${i}`), timestampMs: 1 }]
    log.appendAsLeader(buildBatch({ records }), 0, 'client')
  }
  await log.flush()
  log.highWatermark = 100
  const compact = compactInThreads(new URL('./compaction-thread.ts', import.meta.url))
  await assert.rejects(log.compact(compact, budget, AbortSignal.abort(new Error('stopped'))), /stopped/)
  const before = log.sizeBytes
  await log.compact(compact, budget, new AbortController().signal)
  assert.ok(log.sizeBytes < before / 3, `${log.sizeBytes} of ${before}`)
  await directory.close()
})

test('max.compaction.lag.ms counts from the first record of a segment, even after a restart', async () => {
  const config = { minCleanableDirtyRatio: 1, maxCompactionLagMs: 10 * hour, segmentBytes: 1e6 }
  const compacted = await CompactedLog.open(config)
  const { directory } = compacted
  const append = (key: string) => {
    const record = { key: Buffer.from(key), value: null, timestampMs: directory.doors.clock.wallMs() }
    compacted.log.appendAsLeader(buildBatch({ records: [record] }), 0, 'client')
  }
  append('a')
  await directory.world.pass(9 * hour)
  append('b')
  await directory.run(compacted.log.truncateTo(2))
  await directory.run(compacted.log.prepareCompaction())
  assert.equal(compacted.log.segmentCount, 1)
  await directory.world.pass(2 * hour)
  await directory.run(compacted.log.prepareCompaction())
  await directory.run(compacted.log.flush())
  compacted.log.highWatermark = 2
  assert.equal(compacted.log.dirtiness().isDue, true, 'though nothing was written since')
  directory.machine.kill()
  compacted.log = (await directory.open(compacted.config)).get('t', 0)!
  compacted.log.highWatermark = 2
  await directory.run(compacted.log.prepareCompaction())
  await directory.run(compacted.log.flush())
  assert.equal(compacted.log.dirtiness().isDue, true)
})

test('a log is compacted only if its disk has room for the result', async () => {
  const { directory, log } = await CompactedLog.open()
  const { disk, clock } = directory.doors
  for (let i = 0; i < 20; i++) {
    const records = [{ key: Buffer.from('k'), value: Buffer.alloc(100), timestampMs: 1 }]
    log.appendAsLeader(buildBatch({ records }), 0, 'client')
  }
  await directory.run(log.flush())
  log.highWatermark = log.logEndOffset
  const settings = { isEnabled: true, threads: 1, backoffMs: 1_000, ...budget }
  const messages: string[] = []
  const sink = (message: string) => messages.push(message)
  const logger = createLog({ layout: ({ message }) => message, sink, wallMs: clock.wallMs })
  const before = log.sizeBytes
  const cleaner = new LogCleaner(
    { disk, clock, log: logger },
    settings,
    () => [log],
    compactInline(disk, clock),
  )
  let usableBytes = 100
  disk.space = async () => ({ totalBytes: 1e9, usableBytes })
  cleaner.start()
  await directory.world.pass(130_000)
  assert.equal(log.sizeBytes, before)
  assert.equal(messages.length, 3, 'once a minute')
  assert.match(
    messages[0]!,
    /^t-0 is not being compacted, because that needs up to 800 bytes .* has 100 free\. Free some/,
  )
  usableBytes = 1e6
  await directory.world.pass(130_000)
  assert.ok(log.sizeBytes < before / 2, `${log.sizeBytes} of ${before}`)
  await directory.run(cleaner.stop())
  assert.deepEqual(directory.failures, [])
})
