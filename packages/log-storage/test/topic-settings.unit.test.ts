import assert from 'node:assert/strict'
import { test } from 'node:test'
import { BatchCursor, errorCode } from '@vivarium/kafka-protocol'
import type { LogError, PartitionLog, TopicLogConfig } from '../src/index.ts'
import { batch, SimulatedDirectory, valuesFrom } from './simulated-directory.ts'

async function logWith(
  config: Partial<TopicLogConfig>,
): Promise<{ directory: SimulatedDirectory; log: PartitionLog }> {
  const directory = new SimulatedDirectory(1)
  const log = await directory.run((await directory.open(config)).create('t', 0))
  return { directory, log }
}

test('compression.type stores batches in the topic’s own codec, whichever the producers used', async () => {
  for (const [compression, compressionLevel] of [[1, 9], [2], [3], [4, 19]] as const) {
    const { directory, log } = await logWith({ compression, compressionLevel })
    const values = Array.from({ length: 20 }, (_, i) => `value ${i}`)
    const sent = batch(values)
    log.appendAsLeader(sent, 0, 'client')
    const [stored] = await directory.run(log.read(0, 1e6, 20))
    assert.equal(new BatchCursor(stored!).compression, compression)
    assert.ok(stored!.length < sent.length)
    assert.deepEqual(
      await directory.run(valuesFrom(log, 0)),
      values.map((value, i) => `${i}:${value}`),
    )
    log.config = { ...log.config, compression: 0 }
    log.appendAsLeader(Buffer.from(stored!), 0, 'client')
    const [plain] = await directory.run(log.read(20, 1e6, 40))
    assert.equal(new BatchCursor(plain!).compression, 0)
  }
})

test('records whose time is too far from the broker’s are refused individually', async () => {
  const { directory, log } = await logWith({ timestampBeforeMaxMs: 1000, timestampAfterMaxMs: 10 })
  const nowMs = directory.doors.clock.wallMs()
  log.appendAsLeader(batch(['a', 'b'], {}, nowMs - 900), 0, 'client')
  log.appendAsLeader(batch(['no time'], {}, -1), 0, 'client')
  const refused = (from: number) => {
    try {
      log.appendAsLeader(batch(['a', 'b', 'c'], {}, from), 0, 'client')
    } catch (error) {
      const { code, recordErrors } = error as LogError
      assert.equal(code, errorCode.INVALID_TIMESTAMP)
      return recordErrors.map(({ batchIndex }) => batchIndex)
    }
    return []
  }
  assert.deepEqual([nowMs - 1002, nowMs + 9, nowMs].map(refused), [[0, 1], [2], []])
})

test('flush.ms syncs records without a request', async () => {
  const { directory, log } = await logWith({ flushMs: 500 })
  log.appendAsLeader(batch(['a']), 0, 'client')
  await directory.world.pass(400)
  assert.equal(log.recoveryPoint, 0)
  await directory.world.pass(200)
  assert.equal(log.recoveryPoint, 1)
})

test('the files of deleted segments stay for file.delete.delay.ms', async () => {
  const { directory, log } = await logWith({ fileDeleteDelayMs: 3000 })
  for (let i = 0; i < 30; i++) log.appendAsLeader(batch([`value-${i}`]), 0, 'client')
  await directory.run(log.deleteRecordsBefore(30))
  const left = () =>
    [...directory.machine.disk.image().keys()].filter(path => path.endsWith('.deleted')).length
  await directory.world.pass(2000)
  assert.ok(left() > 0)
  await directory.world.pass(3000)
  assert.equal(left(), 0)
})

test('segment.jitter.ms makes segments roll earlier, each at another time', async () => {
  const ages = new Set<number>()
  for (let partition = 0; partition < 5; partition++) {
    const { directory, log } = await logWith({
      segmentBytes: 1e6,
      segmentMs: 100_000,
      segmentJitterMs: 50_000,
    })
    await directory.run(log.truncateFullyAndStartAt(partition * 1000))
    let ageMs = 0
    for (; log.segmentCount === 1; ageMs += 1000) log.appendAsLeader(batch(['a'], {}, ageMs), 0, 'client')
    assert.ok(ageMs > 49_000 && ageMs < 104_000, `${ageMs}`)
    ages.add(ageMs)
  }
  assert.ok(ages.size > 2)
})

test('with preallocate a file has its full size immediately, and is shortened to its contents when it is complete', async () => {
  const config = { isPreallocated: true }
  const { directory, log } = await logWith(config)
  const sizes = () =>
    [...directory.machine.disk.image()]
      .filter(([path]) => path.endsWith('.log'))
      .map(([, { length }]) => length)
  log.appendAsLeader(batch(['a']), 0, 'client')
  await directory.run(log.written())
  assert.deepEqual(sizes(), [1000])
  directory.machine.kill()
  const opened = await directory.open(config)
  assert.equal(opened.get('t', 0)!.logEndOffset, 1)
  await directory.run(opened.close())
  assert.deepEqual(sizes(), [batch(['a']).length])
})
