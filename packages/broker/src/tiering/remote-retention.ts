import {
  type LeaderEpochs,
  type RemoteSegment,
  retainedSinceMs,
  type SegmentInfo,
} from '@vivarium/log-storage'
import { isPartOf, type ListedSegment, type RemoteLog } from './remote-log.ts'

/** The parts of a leader's log that determine what happens to its remote segments. */
export interface TieredLog {
  readonly logStartOffset: number
  readonly localLogStartOffset: number
  readonly lastStableOffset: number
  readonly segments: readonly SegmentInfo[]
  readonly leaderEpochs: LeaderEpochs
}

export interface TotalRetention {
  /** −1: no limit. */
  readonly retentionMs: number
  readonly retentionBytes: number
}

/**
 * Returns the closed segments to upload, oldest first. Only segments below the last stable offset qualify, so
 * that the outcome of all their transactions is known at the time of the upload.
 */
export function segmentsToCopy(
  { segments, lastStableOffset }: TieredLog,
  remoteEndOffset: number,
): readonly SegmentInfo[] {
  // After compaction, the records of a segment may end before the next segment begins.
  const closed = segments.slice(0, -1).map((info, at) => ({ info, end: segments[at + 1]!.baseOffset }))
  const due = closed.filter(({ end }) => end > remoteEndOffset)
  const notYet = due.findIndex(({ info, end }) => !info.isSettled || end > lastStableOffset)
  return (notYet === -1 ? due : due.slice(0, notYet)).map(({ info }) => info)
}

/**
 * Returns the remote segments whose orphan flag must change: segments whose records the leader's log has lost
 * (`orphaned`), and segments whose records it has regained (`recovered`). The flag is needed because a log
 * forgets the leader epochs before its start offset. Without the flag, an orphan below the log start offset
 * would look like a segment whose records were deleted on purpose. `epochs` are the log's leader epochs at
 * the time of the leader's election.
 */
export function orphanChanges(
  remote: RemoteLog,
  { logStartOffset, segments }: TieredLog,
  epochs: LeaderEpochs,
): { orphaned: RemoteSegment[]; recovered: RemoteSegment[] } {
  const changes = { orphaned: [] as RemoteSegment[], recovered: [] as RemoteSegment[] }
  for (const { segment, state, isOrphaned } of remote.listed) {
    const isKnown = segment.endOffset >= logStartOffset || epochs.epochOf(segment.endOffset) !== -1
    if (state !== 'copied' || !isKnown) continue
    const isOwn = isPartOf(segment, epochs) && segment.endOffset < segments.at(-1)!.nextOffset
    if (isOwn && isOrphaned) changes.recovered.push(segment)
    else if (!isOwn && !isOrphaned) changes.orphaned.push(segment)
  }
  return changes
}

/**
 * Returns the remote segments that belong to the log, by ascending start offset. The segments' orphan flags
 * must be up to date.
 */
export function ownSegments(remote: RemoteLog, { leaderEpochs }: TieredLog): readonly RemoteSegment[] {
  const orphans = new Set(remote.orphans)
  return remote.copied.filter(segment => !orphans.has(segment) && isPartOf(segment, leaderEpochs))
}

/**
 * Returns the first offset that a log can still serve. This is higher than the log start offset if remote
 * storage lacks the oldest records.
 */
export function firstAvailableOffset(log: TieredLog, remote: RemoteLog): number {
  const { logStartOffset, localLogStartOffset } = log
  const first = ownSegments(remote, log).find(({ endOffset }) => endOffset >= logStartOffset)
  return Math.max(logStartOffset, Math.min(localLogStartOffset, first?.startOffset ?? localLogStartOffset))
}

/** Returns the first offset that a log can still deliver, after the oldest remote segments have expired. */
export function startAfterExpiry(
  log: TieredLog,
  remote: RemoteLog,
  retention: TotalRetention,
  nowMs: number,
): number {
  let start = firstAvailableOffset(log, remote)
  let excess = totalBytes(log, remote) - retention.retentionBytes
  for (const segment of ownSegments(remote, log)) {
    if (segment.endOffset < start) continue
    const sizeBytes = bytesFrom(segment, start)
    const isExcess = retention.retentionBytes >= 0 && excess >= sizeBytes
    if (!isOld(segment, retention, nowMs) && !isExcess) break
    excess -= sizeBytes
    start = segment.endOffset + 1
  }
  return start
}

/** Returns the size of a log. Records that are in several segments, on the disk or remote, count once. */
function totalBytes(log: TieredLog, remote: RemoteLog): number {
  let sum = log.segments.reduce((local, { sizeBytes }) => local + sizeBytes, 0)
  let counted = log.logStartOffset
  for (const segment of ownSegments(remote, log)) {
    if (segment.endOffset < counted || segment.endOffset >= log.localLogStartOffset) continue
    sum += bytesFrom(segment, counted)
    counted = segment.endOffset + 1
  }
  return sum
}

/** Estimates the size of a segment's records from `offset` on. */
function bytesFrom({ startOffset, endOffset, sizeBytes }: RemoteSegment, offset: number): number {
  return Math.round(sizeBytes * Math.min(1, (endOffset + 1 - offset) / (endOffset + 1 - startOffset)))
}

function isOld(
  { maxTimestampMs: timestampMs, createdMs, arrivedMs = createdMs }: RemoteSegment,
  { retentionMs }: TotalRetention,
  nowMs: number,
): boolean {
  return retentionMs >= 0 && nowMs - retainedSinceMs({ timestampMs, arrivedMs }, nowMs) > retentionMs
}

/**
 * Returns the orphaned segments that exceed their topic's retention. Orphans may use only the part of
 * `retention.bytes` that the log itself does not use.
 */
export function expiredOrphans(
  log: TieredLog,
  remote: RemoteLog,
  retention: TotalRetention,
  nowMs: number,
): readonly RemoteSegment[] {
  const oldestFirst = remote.orphans.toSorted((a, b) => a.createdMs - b.createdMs)
  if (oldestFirst.length === 0) return []
  let excess = oldestFirst.reduce(
    (sum, { sizeBytes }) => sum + sizeBytes,
    totalBytes(log, remote) - retention.retentionBytes,
  )
  return oldestFirst.filter(segment => {
    const isExcess = retention.retentionBytes >= 0 && excess >= segment.sizeBytes
    excess -= segment.sizeBytes
    return isExcess || isOld(segment, retention, nowMs)
  })
}

/**
 * Returns the remote segments that end before the log start offset, and the segments whose upload or deletion
 * was left unfinished. `isOurs` identifies the segments that this broker is uploading, which are skipped.
 */
export function segmentsToDelete(
  remote: RemoteLog,
  { logStartOffset }: TieredLog,
  isOurs: (segment: RemoteSegment) => boolean,
): readonly RemoteSegment[] {
  const isDue = ({ segment, state, isOrphaned }: ListedSegment) => {
    if (isOurs(segment)) return false
    // Only a leader copies, so an earlier one has left it incomplete, or has not finished its deletion.
    if (state !== 'copied') return true
    return !isOrphaned && segment.endOffset < logStartOffset
  }
  return Array.from(remote.listed)
    .filter(isDue)
    .map(({ segment }) => segment)
}
