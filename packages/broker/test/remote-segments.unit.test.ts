import assert from 'node:assert/strict'
import { test } from 'node:test'
import { MalformedBytesError } from '@vivarium/bytes'
import {
  LeaderEpochs,
  type RemoteSegment,
  type SegmentIndexes,
  type SegmentInfo,
} from '@vivarium/log-storage'
import { findLineages } from '../src/tiering/lineages.ts'
import { readEvent, writeSegment, writeState } from '../src/tiering/metadata-events.ts'
import { RemoteLog, type SegmentState } from '../src/tiering/remote-log.ts'
import {
  expiredOrphans,
  orphanChanges,
  segmentsToCopy,
  segmentsToDelete,
  startAfterExpiry,
  type TieredLog,
} from '../src/tiering/remote-retention.ts'

const place = { topic: 't', topicId: 'lZ6vvmajTWKDBUTV6SQAtQ', partition: 0 }
const day = 24 * 3_600_000
const nowMs = 100 * day
const noLimits = { retentionMs: -1, retentionBytes: -1 }

/** `0-9@1` has the offsets 0 to 9, written in leader epoch 1. */
function segment(text: string, changed: Partial<RemoteSegment> = {}): RemoteSegment {
  const [, start, end, epoch] = /^(\d+)-(\d+)@(\d+)$/.exec(text)!.map(Number)
  return {
    ...place,
    id: text,
    startOffset: start!,
    endOffset: end!,
    epochs: [{ epoch: epoch!, startOffset: start! }],
    sizeBytes: 100,
    maxTimestampMs: nowMs - day,
    brokerId: 1,
    createdMs: nowMs - day,
    ...changed,
  }
}

function remoteLog(...segments: readonly (string | RemoteSegment)[]): RemoteLog {
  const log = new RemoteLog(place)
  for (const one of segments) log.add(typeof one === 'string' ? segment(one) : one, 'copied')
  return log
}

/** A log whose epochs begin at these offsets, with closed local segments that end at `ends`. */
function localLog(epochs: Readonly<Record<number, number>>, local: readonly number[], start = 0): TieredLog {
  const segments = local.slice(0, -1).map((baseOffset, at) => {
    const nextOffset = local[at + 1]!
    return { baseOffset, nextOffset, sizeBytes: 100, isSettled: true } as SegmentInfo
  })
  const last = local.at(-1)!
  segments.push({ baseOffset: last, nextOffset: last + 5, sizeBytes: 50, isSettled: false } as SegmentInfo)
  return {
    logStartOffset: start,
    localLogStartOffset: Math.max(start, local[0]!),
    lastStableOffset: last + 5,
    segments,
    leaderEpochs: new LeaderEpochs(
      Object.entries(epochs).map(([epoch, startOffset]) => ({ epoch: Number(epoch), startOffset })),
    ),
  }
}

test('the state of a segment only moves forward, so events may come twice', () => {
  const log = new RemoteLog(place)
  const one = segment('0-9@1')
  const states: SegmentState[] = []
  for (const state of ['copying', 'copied', 'copying', 'deleting', 'copied', 'deleted', 'copied'] as const) {
    log.update(one.id, state)
    if (state === 'copying') log.add(one, state)
    states.push(log.stateOf(one.id))
  }
  assert.deepEqual(states, ['copying', 'copied', 'copied', 'deleting', 'deleting', 'deleted', 'deleted'])
  assert.equal(log.size, 0)
})

test('events survive a round trip through the topic', () => {
  const one = segment('0-9@1', { id: 'adh9f8BMS4anaUnD8KWfWg' })
  assert.deepEqual(readEvent(writeSegment(one)), { kind: 'segment', segment: one, state: 'copying' })
  const { id, topicId, partition } = one
  const event = readEvent(writeState(one, 'deleting', { brokerId: 1, nowMs }))
  assert.deepEqual(event, { kind: 'state', id, topicId, partition, state: 'deleting' })
})

test('an offset is found in the segment that has the log’s own history', () => {
  const { leaderEpochs } = localLog({ 1: 0, 3: 10 }, [20])
  const log = remoteLog('0-9@1', '10-19@2', '10-15@3', '14-19@3')
  const found = [0, 9, 10, 14, 19, 20].map(offset => log.find(offset, leaderEpochs)?.id)
  assert.deepEqual(found, ['0-9@1', '0-9@1', '10-15@3', '14-19@3', '14-19@3', undefined])
})

test('the disk keeps everything after a gap in remote storage', () => {
  const { leaderEpochs } = localLog({ 1: 0 }, [0])
  const endFrom = (offset: number, ...segments: string[]) =>
    remoteLog(...segments).endFrom(offset, leaderEpochs)
  assert.equal(endFrom(0), 0)
  assert.equal(endFrom(0, '0-9@1', '10-19@1', '30-39@1'), 20)
  assert.equal(endFrom(5, '0-9@1', '8-12@1'), 13)
  assert.equal(endFrom(10, '0-9@1', '11-19@1'), 10)
  assert.equal(endFrom(0, '0-9@1', '10-19@2'), 10, 'another history does not count')
})

test('closed segments are copied in order, up to the first with an open transaction', () => {
  const log = localLog({ 1: 0 }, [0, 10, 20, 30])
  const copied = (changed: Partial<TieredLog>, remoteEnd = 0) =>
    segmentsToCopy({ ...log, ...changed }, remoteEnd).map(({ baseOffset }) => baseOffset)
  assert.deepEqual(copied({}), [0, 10, 20])
  assert.deepEqual(copied({}, 13), [10, 20], 'another leader closed its segments elsewhere')
  assert.deepEqual(copied({ lastStableOffset: 25 }), [0, 10])
})

test('retention counts segments on the disk and in remote storage once', () => {
  const remote = remoteLog('0-9@1', '10-19@1', '20-29@1')
  const log = localLog({ 1: 0 }, [20, 30])
  // 200 bytes are only remote, 150 are on the disk.
  const start = (retentionBytes: number) =>
    startAfterExpiry(log, remote, { ...noLimits, retentionBytes }, nowMs)
  assert.deepEqual([350, 251, 250, 150, 50].map(start), [0, 0, 10, 20, 30])
})

test('old records expire, and a log begins where remote storage does', () => {
  const old = { maxTimestampMs: nowMs - 9 * day, createdMs: nowMs - 8 * day }
  const imported = segment('10-19@1', { maxTimestampMs: nowMs - 30 * day })
  const remote = remoteLog(segment('0-9@1', old), imported, segment('20-29@1', old))
  const log = localLog({ 1: 0 }, [30])
  assert.equal(startAfterExpiry(log, remote, { ...noLimits, retentionMs: 2 * day }, nowMs), 10)
  assert.equal(startAfterExpiry(log, remote, noLimits, nowMs), 0)
  assert.equal(startAfterExpiry(log, remoteLog('10-29@1'), noLimits, nowMs), 10)
  assert.equal(startAfterExpiry(log, remoteLog(), noLimits, nowMs), 30)
})

test('a leader deletes expired segments, and what earlier leaders have left incomplete', () => {
  const remote = remoteLog('0-9@1', '10-19@1', '12-19@2')
  remote.add(segment('20-29@1'), 'copying')
  remote.add(segment('30-39@1'), 'copying')
  remote.add(segment('40-49@1'), 'deleting')
  const isOurs = ({ id }: RemoteSegment) => id === '30-39@1'
  const due = segmentsToDelete(remote, localLog({ 1: 0 }, [50], 10), isOurs)
  assert.deepEqual(ids(due), ['0-9@1', '20-29@1', '40-49@1'])
})

function ids(segments: readonly RemoteSegment[]): string[] {
  return segments.map(({ id }) => id).sort()
}

test('segments become orphans when the log loses their records, and cease to be when it gets them back', () => {
  const remote = remoteLog('0-9@1', '10-19@1', '10-19@2')
  const changes = (log: TieredLog) => {
    const { orphaned, recovered } = orphanChanges(remote, log, log.leaderEpochs)
    for (const { id } of orphaned) remote.update(id, 'copied', true)
    for (const { id } of recovered) remote.update(id, 'copied', false)
    return ids(remote.orphans)
  }
  assert.deepEqual(changes(localLog({ 1: 0, 2: 10 }, [20])), ['10-19@1'])
  assert.deepEqual(changes(localLog({ 3: 0 }, [0])), ['0-9@1', '10-19@1', '10-19@2'])
  const later = localLog({ 3: 50 }, [50], 50)
  assert.equal(changes(later).length, 3, 'the log has forgotten its first epochs')
  assert.deepEqual(
    segmentsToDelete(remote, later, () => false),
    [],
  )
  assert.deepEqual(changes(localLog({ 1: 0, 4: 20 }, [20])), ['10-19@2'])
})

test('orphans expire by the retention of their topic, the oldest first', () => {
  const old = { maxTimestampMs: nowMs - 9 * day, createdMs: 0 }
  const remote = remoteLog(segment('0-9@1', old), '10-19@1', '0-9@2')
  for (const id of ['0-9@1', '10-19@1']) remote.update(id, 'copied', true)
  // The log has 150 bytes, and its orphans 200.
  const log = localLog({ 2: 0 }, [10])
  const expired = (limits: object) => ids(expiredOrphans(log, remote, { ...noLimits, ...limits }, nowMs))
  assert.deepEqual(expired({}), [])
  assert.deepEqual(expired({ retentionMs: 2 * day }), ['0-9@1'])
  assert.deepEqual(
    [251, 250, 150].map(retentionBytes => expired({ retentionBytes }).length),
    [0, 1, 2],
  )
  assert.equal(startAfterExpiry(log, remote, { ...noLimits, retentionBytes: 150 }, nowMs), 0)
})

test('records that two leaders have copied count once for retention', () => {
  const remote = remoteLog('0-9@1', '10-19@1', segment('10-19@1', { id: 'again' }))
  assert.equal(
    startAfterExpiry(localLog({ 1: 0 }, [20]), remote, { ...noLimits, retentionBytes: 200 }, nowMs),
    0,
  )
})

/** `histories` gives the epochs that the indexes of a segment hold, by its last epoch. */
async function lineagesOf(
  histories: Record<number, Record<number, number>>,
  ...texts: string[]
): Promise<string[]> {
  const { lineages, unreadable } = await findLineages(
    texts.map(text => segment(text)),
    async ({ id, epochs }) => {
      const history = histories[epochs[0]!.epoch]
      if (history === undefined) throw new MalformedBytesError(`${id} is damaged`)
      return {
        epochs: localLog(history, [0]).leaderEpochs.entries,
        openTransactions: [],
      } as unknown as SegmentIndexes
    },
  )
  const described = lineages.map(
    ({ startOffset, runs }) =>
      `from ${startOffset}: ${runs.map(run => run.segments.map(({ id }) => id).join(' ')).join(' | ')}`,
  )
  return [...described, ...unreadable]
}

test('a lineage has only segments of one history, whatever else has the same offsets', async () => {
  // The replica of epoch 1 was down during epoch 2, and then won an unclean election.
  const histories = { 1: { 1: 0 }, 2: { 2: 0 }, 3: { 1: 0, 3: 10 } }
  assert.deepEqual(
    await lineagesOf(histories, '0-9@1', '10-19@1', '0-9@2', '10-19@3', '12-15@3', '30-39@3'),
    ['from 0: 0-9@1 10-19@3 | 30-39@3', 'from 0: 0-9@2', 'from 0: 0-9@1 10-19@1'],
  )
})

test('a lineage leaves out deleted records and damaged segments', async () => {
  assert.deepEqual(await lineagesOf({ 1: { 1: 13 } }, '0-9@1', '10-19@1', '20-29@2'), [
    'from 13: 10-19@1',
    '20-29@2 is damaged',
  ])
})

test('a remote segment expires by the arrival of its records, however late it was uploaded or its timestamps are', () => {
  const arrivedMs = nowMs - 3 * day
  const uploadedLate = segment('0-9@1', {
    id: 'adh9f8BMS4anaUnD8KWfWg',
    maxTimestampMs: 1,
    createdMs: nowMs,
    arrivedMs,
  })
  const inMicroseconds = segment('10-19@1', { maxTimestampMs: nowMs * 1000, arrivedMs })
  const remote = remoteLog(uploadedLate, inMicroseconds, segment('20-29@1', { arrivedMs: nowMs }))
  const retention = { ...noLimits, retentionMs: 2 * day }
  assert.equal(startAfterExpiry(localLog({ 1: 0 }, [30]), remote, retention, nowMs), 20)
  assert.partialDeepStrictEqual(readEvent(writeSegment(uploadedLate)), { segment: { arrivedMs } })
})
