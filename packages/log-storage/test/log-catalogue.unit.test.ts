import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LeaderEpochs } from '../src/leader-epochs.ts'
import { LogCatalogue } from '../src/log-catalogue.ts'
import { ProducerState } from '../src/producers/producer-state.ts'
import { SegmentInfo } from '../src/segments/segment-info.ts'
import { smallLog } from './simulated-directory.ts'

/**
 * A log with one batch of 100 bytes for each time in `segments`. Each segment begins at the next multiple
 * of 10.
 */
function logOf(...segments: number[][]): LogCatalogue {
  const infos = segments.map((times, i) => {
    const segment = new SegmentInfo(i * 10, 0)
    for (const [j, maxTimestampMs] of times.entries())
      segment.note({ sizeBytes: 100, lastOffset: i * 10 + j, maxTimestampMs })
    return segment
  })
  return new LogCatalogue(infos, 0, { epochs: new LeaderEpochs([]), producers: new ProducerState() })
}

const small = { sizeBytes: 1, lastOffset: 1, maxTimestampMs: 1_000 }

test('a segment is full when the next batch would exceed segment.bytes', () => {
  const log = logOf([1_000])
  const rolls = (sizeBytes: number) => log.mustRollFor({ ...small, sizeBytes }, smallLog, 0)
  assert.equal(rolls(900), false)
  assert.equal(rolls(901), true)
  assert.equal(logOf([]).mustRollFor({ ...small, sizeBytes: 901 }, smallLog, 0), false)
})

test('a segment is full when its index is, and when an offset no longer fits into the index', () => {
  const log = logOf([1_000])
  log.active.indexEntries = 4
  assert.equal(log.mustRollFor(small, { ...smallLog, indexSizeBytes: 40 }, 0), false)
  assert.equal(log.mustRollFor(small, { ...smallLog, indexSizeBytes: 39 }, 0), true)
  assert.equal(log.mustRollFor({ ...small, lastOffset: 2 ** 31 - 1 }, smallLog, 0), false)
  assert.equal(log.mustRollFor({ ...small, lastOffset: 2 ** 31 }, smallLog, 0), true)
})

test('segment.ms counts from the first timestamp to that of the new batch, and also by the clock', () => {
  const config = { ...smallLog, segmentMs: 500 }
  const rolls = (log: LogCatalogue, maxTimestampMs: number, nowMs: number) =>
    log.mustRollFor({ ...small, maxTimestampMs }, config, nowMs)
  assert.equal(rolls(logOf([0]), 500, 500), false)
  assert.equal(rolls(logOf([0]), 0, 501), true)
  assert.equal(rolls(logOf([0]), 501, 0), true)
  for (const [log, timestampMs] of [
    [logOf([-1]), 9_999],
    [logOf([0]), -1],
  ] as const) {
    assert.equal(rolls(log, timestampMs, 500), false)
    assert.equal(rolls(log, timestampMs, 501), true)
  }
})

test('segment.jitter.ms closes a segment early, but by no more than its value', () => {
  const config = { ...smallLog, segmentMs: 500, segmentJitterMs: 100 }
  const rolls = (maxTimestampMs: number) =>
    logOf([0], [0]).mustRollFor({ ...small, maxTimestampMs }, config, 0)
  assert.deepEqual([rolls(400), rolls(500)], [false, true])
})

test('a compacted log closes segments soon enough for max.compaction.lag.ms', () => {
  const config = { ...smallLog, segmentMs: 500, maxCompactionLagMs: 100 }
  const batch = { ...small, maxTimestampMs: 101 }
  assert.equal(logOf([0]).mustRollFor(batch, config, 0), false)
  assert.equal(logOf([0]).mustRollFor(batch, { ...config, cleanupPolicy: ['compact'] }, 0), true)
})

test('every offset has its segment', () => {
  const log = logOf([1], [2], [3])
  assert.deepEqual(
    [0, 9, 10, 19, 20, 99].map(offset => log.indexOf(offset)),
    [0, 0, 1, 1, 2, 2],
  )
  log.dropOldest(1, { stayRemote: false })
  assert.equal(log.startOffset, 10)
  assert.equal(log.indexOf(9), -1)
})

test('compaction takes closed segments that are old, stable and safe on the disk', () => {
  const log = logOf([1_000], [2_000], [3_000], [4_000])
  const everything = { cleanedTo: 0, lastStableOffset: 31, recoveryPoint: 31, nowMs: 5_000 }
  const cleanable = (bounds: Partial<typeof everything>, config = {}) =>
    log
      .dirtiness({ ...smallLog, ...config }, { ...everything, ...bounds })
      .cleanable.map(segment => segment.baseOffset)
  assert.deepEqual(cleanable({}), [0, 10, 20])
  assert.deepEqual(cleanable({ lastStableOffset: 20 }), [0, 10])
  assert.deepEqual(cleanable({ lastStableOffset: 19 }), [0])
  assert.deepEqual(cleanable({ recoveryPoint: 20 }), [0, 10])
  assert.deepEqual(cleanable({ recoveryPoint: 19 }), [0])
  assert.deepEqual(cleanable({}, { minCompactionLagMs: 3_000 }), [0, 10])
  assert.deepEqual(cleanable({}, { minCompactionLagMs: 3_001 }), [0])
  assert.deepEqual(cleanable({ cleanedTo: 20 }, { minCompactionLagMs: 3_001 }), [0, 10])
})

test('compaction is due when more than min.cleanable.dirty.ratio is dirty, or a dirty record is too old', () => {
  const log = logOf([1_000], [2_000], [3_000])
  const dirtiness = (cleanedTo: number, config = {}) =>
    log.dirtiness(
      { ...smallLog, ...config },
      { cleanedTo, lastStableOffset: 21, recoveryPoint: 21, nowMs: 5_000 },
    )
  const { ratio, isDue, firstDirtyOffset } = dirtiness(10)
  assert.deepEqual({ ratio, isDue, firstDirtyOffset }, { ratio: 0.5, isDue: false, firstDirtyOffset: 10 })
  assert.equal(dirtiness(10, { minCleanableDirtyRatio: 0.49 }).isDue, true)
  assert.equal(dirtiness(10, { maxCompactionLagMs: 3_000 }).isDue, false)
  assert.equal(dirtiness(10, { maxCompactionLagMs: 2_999 }).isDue, true)
  assert.equal(dirtiness(20, { maxCompactionLagMs: 0, minCleanableDirtyRatio: 0 }).isDue, false)
  // The log was truncated, or deleted up to a later offset, since the last compaction.
  assert.equal(dirtiness(99).firstDirtyOffset, 0)
  log.raiseStart(10)
  assert.equal(dirtiness(5).firstDirtyOffset, 10)
})

test('a compacted segment replaces those that it was made from, unless one of them is gone', () => {
  const log = logOf([1], [2], [3], [4])
  const [first, second, third, active] = log.segments
  const merged = new SegmentInfo(10, 0)
  assert.equal(log.replace([second!, third!], merged), true)
  assert.deepEqual(log.segments, [first, merged, active])
  assert.equal(log.replace([first!, second!], new SegmentInfo(0, 0)), false)
  assert.equal(log.replace([third!], new SegmentInfo(0, 0)), false)
  assert.deepEqual(log.segments, [first, merged, active])
})

test('a truncation shortens the segment that holds the offset, and drops later ones', () => {
  const log = logOf([1], [2], [3])
  const [, second, third] = log.segments
  assert.deepEqual(log.planTruncation(10), { shortened: second, dropped: [third] })
  assert.deepEqual(log.planTruncation(20), { shortened: third, dropped: [] })
  log.dropOldest(1, { stayRemote: false })
  assert.equal(log.planTruncation(9), null)
})

test('the segments are in strictly ascending order after a truncation', () => {
  const log = logOf([1], [2], [3])
  log.truncateTo(log.planTruncation(15)!.shortened)
  assert.deepEqual(
    log.segments.map(({ baseOffset }) => baseOffset),
    [0, 10],
  )
})
