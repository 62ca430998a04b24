import assert from 'node:assert/strict'
import { test } from 'node:test'
import { BatchCursor, buildBatch, errorCode } from '@vivarium/kafka-protocol'
import { damagedBatches, validBatches } from '../../test-support/src/damaged-batches.ts'
import { type Findings, type Inspect, inspectInThread, type LogError } from '../src/index.ts'
import { inspectRecords, recordRules } from '../src/inspection/inspection.ts'
import { InspectionQueue } from '../src/inspection/inspection-queue.ts'
import { batch, SimulatedDirectory, smallLog, valuesFrom } from './simulated-directory.ts'

const rules = recordRules(smallLog, 0)

test('a batch that no consumer could read is refused as a whole', async () => {
  const directory = new SimulatedDirectory(1)
  const log = await directory.run((await directory.open({ maxMessageBytes: 10_000 })).create('t', 0))
  for (const [what, bytes] of Object.entries(damagedBatches))
    assert.throws(
      () => log.appendAsLeader(Buffer.from(bytes), 0, 'client'),
      ({ code, message }: LogError) => {
        assert.equal(code, errorCode.INVALID_RECORD, `${what}: ${message}`)
        return true
      },
      what,
    )
  assert.equal(log.logEndOffset, 0)
  let count = 0
  for (const bytes of Object.values(validBatches)) {
    count += new BatchCursor(Buffer.from(bytes)).next() ? bytes.readInt32BE(57) : 0
    log.appendAsLeader(Buffer.from(bytes), 0, 'client')
  }
  await directory.run(log.written())
  assert.equal((await directory.run(valuesFrom(log, 0))).length, count)
})

test('the newest timestamp is taken from the records, not from the header of the batch', async () => {
  const directory = new SimulatedDirectory(1)
  const log = await directory.run((await directory.open()).create('t', 0))
  const records = [3_000, 5_000, 4_000].map(timestampMs => ({ key: null, value: null, timestampMs }))
  for (const compression of [0, 1]) {
    const bytes = buildBatch({ records, compression })
    const cursor = new BatchCursor(bytes)
    cursor.next()
    cursor.setMaxTimestamp(-1)
    log.appendAsLeader(bytes, 0, 'client')
    assert.equal(cursor.maxTimestampMs, 5_000)
    cursor.validate()
  }
  await directory.run(log.written())
  assert.deepEqual(await directory.run(log.offsetForTimestamp(4_500)), { offset: 1, timestampMs: 5_000 })
})

test('batches are appended in the order of their arrival, even if another thread decompresses some', async () => {
  const queue = new InspectionQueue()
  const appended: string[] = []
  const found: Findings = { refusal: null, maxTimestampMs: 1 }
  const first = Promise.withResolvers<Findings>()
  const third = Promise.withResolvers<Findings>()
  const { promise: end, resolve: finish } = Promise.withResolvers<void>()
  const note = (name: string) => (findings: Findings | null) => {
    appended.push(`${name} ${findings === null ? 'without' : 'with'} findings`)
    if (name === 'fourth') finish()
  }
  queue.enter(null, note('at once'))
  assert.equal(appended.length, 1)
  queue.enter(first.promise, note('first'))
  queue.enter(null, note('second'))
  queue.enter(third.promise, note('third'))
  queue.enter(null, note('fourth'))
  third.reject(new Error('the thread ended'))
  await third.promise.catch(() => {})
  assert.equal(appended.length, 1)
  first.resolve(found)
  await end
  assert.deepEqual(appended, [
    'at once without findings',
    'first with findings',
    'second without findings',
    'third without findings',
    'fourth without findings',
  ])
  queue.enter(null, note('later'))
  assert.equal(appended.length, 6)
})

test('an inspection in another thread has the same result', async () => {
  const inspect = inspectInThread(new URL('./inspection-thread.ts', import.meta.url))
  const samples = Object.entries({ ...validBatches, ...damagedBatches })
  const asked = await whenReady(inspect)
  assert.equal(asked.refusal, null)
  const found = await Promise.all(samples.map(([, bytes]) => inspect(bytes, rules)))
  for (const [index, [what, bytes]] of samples.entries())
    assert.deepEqual(found[index], { ...inspectRecords(bytes, rules), isValidated: true }, what)
  const keyless = await inspect(batch(['x']), { ...rules, needsKeys: true })!
  assert.equal(keyless.refusal?.recordErrors.length, 1)
})

test('a batch with a wrong checksum is refused even if it was inspected on the worker thread', async () => {
  const inspect = inspectInThread(new URL('./inspection-thread.ts', import.meta.url))
  await whenReady(inspect)
  const bytes = batch(['abc'])
  bytes.write('x', bytes.indexOf('abc'))
  const findings = await inspect(bytes, rules)
  assert.equal(findings?.refusal, null)
  const directory = new SimulatedDirectory(1)
  const log = await directory.run((await directory.open()).create('t', 0))
  assert.throws(() => log.appendAsLeader(bytes, 0, 'client', findings), { code: errorCode.CORRUPT_MESSAGE })
})

test('an overloaded inspection thread leaves new batches to the caller, and already queued batches are not overwritten', async () => {
  const inspect = inspectInThread(new URL('./inspection-thread.ts', import.meta.url))
  await whenReady(inspect)
  const pending: Promise<void>[] = []
  let refusals = 0
  for (let timestampMs = 1; timestampMs <= 100; timestampMs++) {
    const value = Buffer.alloc(300_000 * (1 + (timestampMs % 7)), timestampMs)
    const asked = inspect(buildBatch({ records: [{ key: null, value, timestampMs }] }), rules)
    const expected = { refusal: null, maxTimestampMs: timestampMs, isValidated: true }
    if (asked !== null) pending.push(asked.then(found => assert.deepEqual(found, expected)))
    else refusals++
    if (asked === null) await pending.shift()
  }
  await Promise.all(pending)
  assert.ok(refusals > 0 && refusals < 90, `${refusals} refusals`)
})

/** Retries until the thread has started. It starts only under load, and serves nothing before. */
async function whenReady(inspect: Inspect): Promise<Findings> {
  assert.equal(inspect(batch(['x']), rules), null)
  const large = batch(['x'.repeat(1024 * 1024)])
  for (;;) {
    const asked = inspect(large, rules)
    if (asked !== null) return asked
    await new Promise(setImmediate)
  }
}
