import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch, encodeStored, endTxnMarker } from '@vivarium/kafka-protocol'
import { compactInline } from '../src/compaction/compaction.ts'
import { batch, SimulatedDirectory, valuesFrom } from './simulated-directory.ts'

test('with flush.messages=1 every acknowledged record survives a power loss, even while the log rolls', async () => {
  for (let seed = 0; seed < 30; seed++) {
    const directory = new SimulatedDirectory(seed)
    const config = { syncsEachWrite: true }
    const log = await directory.run((await directory.open(config)).create('t', 0))
    let acknowledged = 0
    for (let i = 0; i < 60; i++) {
      log.appendAsLeader(batch([`value-${i}`.padEnd(60, '.')]), 0, 'client')
      void log.written().then(() => {
        acknowledged = Math.max(acknowledged, i + 1)
      })
      if (i % 7 === 0) await directory.world.pass(1)
    }
    await directory.world.until('most are acknowledged', 10_000, () => acknowledged > 30)
    directory.machine.losePower()
    const again = (await directory.open(config)).get('t', 0)!
    assert.ok(again.logEndOffset >= acknowledged, `seed ${seed}: ${again.logEndOffset} of ${acknowledged}`)
    const values = await directory.run(valuesFrom(again, 0))
    assert.deepEqual(
      values.map(value => value.replace(/\.+$/, '')),
      Array.from({ length: again.logEndOffset }, (_, i) => `${i}:value-${i}`),
    )
  }
})

test('a waiting sync does not delay writes that need none', async () => {
  const directory = new SimulatedDirectory(1)
  const log = await directory.run((await directory.open()).create('t', 0))
  for (let i = 0; i < 20; i++) log.appendAsLeader(batch([`value-${i}`]), 0, 'client')
  await directory.run(log.written())
  directory.machine.disk.faults.latencyMs = [1, 1]
  const flushed = log.flush()
  log.appendAsLeader(batch(['next']), 0, 'client')
  const beganMs = directory.world.nowMs
  await directory.run(log.written())
  assert.ok(directory.world.nowMs - beganMs < 2.1, 'one write')
  await directory.run(flushed)
})

test('logs that roll together complete their old segments one after another, so that threads are left for records', async () => {
  const directory = new SimulatedDirectory(2)
  const opened = await directory.open()
  const logs = await Promise.all([0, 1, 2, 3, 4, 5].map(i => directory.run(opened.create('t', i))))
  const { disk } = directory.doors
  const replaceFile = disk.replaceFile.bind(disk)
  const counts = { underway: 0, most: 0, all: 0 }
  disk.replaceFile = async (path, ...rest) => {
    if (!path.endsWith('.snapshot')) return replaceFile(path, ...rest)
    counts.most = Math.max(counts.most, ++counts.underway)
    await replaceFile(path, ...rest)
    counts.underway--
    counts.all++
  }
  directory.machine.disk.faults.latencyMs = [1, 1]
  for (const log of logs)
    for (const letter of 'ab') log.appendAsLeader(batch([letter.repeat(600)]), 0, 'client')
  await directory.world.until('all have rolled', 10_000, () => counts.all === logs.length)
  assert.equal(counts.most, 1)
})

test('after a failed sync, no more records count as durable, and the directory is not marked as clean', async () => {
  const directory = new SimulatedDirectory(3)
  const opened = await directory.open({ syncsEachWrite: true })
  const log = await directory.run(opened.create('t', 0))
  log.appendAsLeader(batch(['a']), 0, 'client')
  await directory.run(log.written())
  directory.machine.disk.faults.errorRate = 1
  log.appendAsLeader(batch(['b']), 0, 'client')
  await assert.rejects(directory.run(log.written()), /EIO/)
  directory.machine.disk.faults.errorRate = 0
  assert.equal(directory.failures.length, 1)
  assert.equal(log.recoveryPoint, 1)
  assert.throws(() => log.appendAsLeader(batch(['c']), 0, 'client'), /failed/)
  await directory.run(opened.close())
  assert.equal(directory.machine.disk.textOf('/logs/.kafka_cleanshutdown'), null)
})

test('the next startup rewrites records whose sync failed, before they count as durable', async () => {
  for (let seed = 0; seed < 20; seed++) {
    const directory = new SimulatedDirectory(seed)
    const config = { syncsEachWrite: true }
    const log = await directory.run((await directory.open(config)).create('t', 0))
    const { faults } = directory.machine.disk
    log.appendAsLeader(batch(['a']), 0, 'client')
    await directory.run(log.written())
    // The write reaches the kernel and its sync fails, but the page cache still returns the bytes.
    faults.latencyMs = [1, 1]
    log.appendAsLeader(batch(['b']), 0, 'client')
    await directory.world.pass(1.5)
    faults.errorRate = 1
    await directory.run(log.written()).catch(() => {})
    faults.errorRate = 0
    directory.machine.kill()
    const again = (await directory.open(config)).get('t', 0)!
    const { logEndOffset } = again
    await directory.run(again.flush())
    directory.machine.losePower()
    assert.equal((await directory.open(config)).get('t', 0)!.logEndOffset, logEndOffset, `seed ${seed}`)
  }
})

test('records whose sync failed are written again in topics without flush.messages, too', async () => {
  for (let seed = 0; seed < 20; seed++) {
    const directory = new SimulatedDirectory(seed)
    const log = await directory.run((await directory.open({})).create('t', 0))
    const { faults } = directory.machine.disk
    log.appendAsLeader(batch(['a', 'b']), 0, 'client')
    await directory.run(log.written())
    faults.syncErrorRate = 1
    await assert.rejects(directory.run(log.flush()), /EIO/)
    faults.syncErrorRate = 0
    directory.machine.kill()
    const again = (await directory.open({})).get('t', 0)!
    const { logEndOffset } = again
    await directory.run(again.flush())
    directory.machine.losePower()
    assert.equal((await directory.open({})).get('t', 0)!.logEndOffset, logEndOffset, `seed ${seed}`)
  }
})

test('with flush.messages=1 the records of a killed process are synced before the log is used', async () => {
  for (let seed = 0; seed < 20; seed++) {
    const directory = new SimulatedDirectory(seed)
    const config = { syncsEachWrite: true }
    const log = await directory.run((await directory.open(config)).create('t', 0))
    // The write reaches the kernel, but its sync never completes.
    directory.machine.disk.faults.latencyMs = [1, 1]
    log.appendAsLeader(batch(['a']), 0, 'client')
    await directory.world.pass(1.5)
    directory.machine.kill()
    const again = (await directory.open(config)).get('t', 0)!
    const { logEndOffset } = again
    assert.equal(again.safeOffset, logEndOffset, `seed ${seed}`)
    directory.machine.losePower()
    assert.equal((await directory.open(config)).get('t', 0)!.logEndOffset, logEndOffset, `seed ${seed}`)
  }
})

test('when flush.messages is lowered, records become durable without another write', async () => {
  const directory = new SimulatedDirectory(1)
  const log = await directory.run((await directory.open()).create('t', 0))
  log.appendAsLeader(batch(['a']), 0, 'client')
  await directory.run(log.written())
  log.config = { ...log.config, syncsEachWrite: true }
  await directory.run(log.written())
  assert.equal(log.safeOffset, 1)
})

test('with flush.messages=1 a log that restarts at another offset is safe immediately', async () => {
  const directory = new SimulatedDirectory(1)
  const log = await directory.run((await directory.open({ syncsEachWrite: true })).create('t', 0))
  await directory.run(log.truncateFullyAndStartAt(26))
  assert.equal(log.safeOffset, 26)
})

test('a sync skips the segments that were erased to free a full disk', async () => {
  const directory = new SimulatedDirectory(1)
  const log = await directory.run((await directory.open()).create('t', 0))
  log.appendAsLeader(batch(['value']), 0, 'client')
  await directory.run(log.written())
  await directory.run(log.eraseSegments())
  await directory.run(log.abandon())
  await directory.run(log.flush())
  assert.equal(log.failure, null)
})

test('a follower survives the erasure of a segment that it has only just rolled', async () => {
  for (let seed = 0; seed < 20; seed++) {
    const directory = new SimulatedDirectory(seed)
    const log = await directory.run((await directory.open()).create('t', 0))
    // The leader has had these batches for a while, so the follower sets the time of their files back.
    for (const baseOffset of [0, 1])
      log.appendAsFollower(batch(['value'], { baseOffset }), {
        segmentBaseOffset: baseOffset,
        segmentAgeMs: 90_000,
      })
    await directory.run(log.written())
    await directory.run(log.eraseSegments())
    await directory.run(log.abandon())
    assert.deepEqual(directory.failures, [], `seed ${seed}`)
  }
})

test('a crash does not reopen a transaction whose marker was compacted out of the segment that ends at the recovery point', async () => {
  const directory = new SimulatedDirectory(1)
  const config = { cleanupPolicy: ['compact' as const], minCleanableDirtyRatio: 0, deleteRetentionMs: 0 }
  const opened = await directory.open({ ...config, segmentBytes: 160, maxCompactionLagMs: 1 })
  const log = await directory.run(opened.create('t', 0))
  const timestampMs = 1_000
  const records = [{ key: Buffer.from('key'), value: Buffer.alloc(80), timestampMs }]
  const marker = {
    key: Buffer.alloc(4),
    value: encodeStored(endTxnMarker, 0, { coordinatorEpoch: 1 }),
    timestampMs,
  }
  const producer = { producerId: 7, producerEpoch: 0, isTransactional: true }
  log.producers.admitTransaction(7, 0)
  log.appendAsLeader(buildBatch({ records, ...producer, baseSequence: 0 }), 0, 'client')
  log.appendAsLeader(buildBatch({ records: [marker], ...producer, isControl: true }), 0, 'coordinator')
  log.highWatermark = 2
  await directory.run(log.prepareCompaction())
  await directory.world.pass(1_000)
  // Retention leaves only the marker's segment, whose snapshot lists the transaction as open.
  await directory.run(log.deleteRecordsBefore(1))
  const compact = compactInline(directory.doors.disk, directory.doors.clock)
  const budget = { mapBytes: 2_400, mapLoadFactor: 0.9, bufferBytes: 512, bytesPerSecond: 1e9 }
  log.producers.expire(Number.MAX_SAFE_INTEGER, 0)
  for (let pass = 0; pass < 2; pass++) {
    await directory.world.pass(1_000)
    await directory.run(log.compact(compact, budget, new AbortController().signal))
  }
  assert.equal(log.recoveryPoint, 2)
  directory.machine.kill()
  const again = (await directory.open(config)).get('t', 0)!
  again.highWatermark = 2
  assert.equal(again.lastStableOffset, 2)
})
