import type { SegmentInfo } from './segments/segment-info.ts'
import { isRemote, type TopicLogConfig } from './topic-log-config.ts'

/** Oldest segments that are deleted for the same reason. */
export interface Expiry {
  /** `start`: they are wholly before the log start offset. The other values name the exceeded limit. */
  reason: 'start' | 'retention.bytes' | 'retention.ms'
  segments: readonly SegmentInfo[]
}

interface RetainedLog {
  segments: readonly SegmentInfo[]
  startOffset: number
  endOffset: number
  highWatermark: number
}

/**
 * Returns the oldest segments to delete: those wholly before the log start offset, and those that exceed a
 * retention limit. No returned segment extends past the high watermark.
 */
export function expiredSegments(log: RetainedLog, config: TopicLogConfig, nowMs: number): Expiry[] {
  const { segments, startOffset, highWatermark } = log
  const { retentionMs, retentionBytes, cleanupPolicy } = config
  const last = segments.length - 1
  const endOf = (index: number) => segments[index + 1]?.baseOffset ?? log.endOffset
  const isEmptyEnd = (index: number) => index === last && segments[index]!.sizeBytes === 0
  let count = 0
  const found: Expiry[] = []
  const takeWhile = (reason: Expiry['reason'], goes: (segment: SegmentInfo, index: number) => boolean) => {
    const from = count
    while (count <= last && !isEmptyEnd(count) && endOf(count) <= highWatermark) {
      if (!goes(segments[count]!, count)) break
      count++
    }
    if (count > from) found.push({ reason, segments: segments.slice(from, count) })
  }
  takeWhile('start', (_, index) => endOf(index) <= startOffset && index < last)
  if (!cleanupPolicy.includes('delete')) return found
  if (retentionBytes >= 0) {
    let excess = -retentionBytes
    for (const { sizeBytes } of segments.slice(count)) excess += sizeBytes
    takeWhile('retention.bytes', ({ sizeBytes }) => {
      if (excess < sizeBytes) return false
      excess -= sizeBytes
      return true
    })
  }
  if (retentionMs >= 0) takeWhile('retention.ms', ({ newestMs }) => nowMs - newestMs > retentionMs)
  return found
}

/**
 * The range of plausible record timestamps: the earliest time, and how far ahead of the clock a timestamp may
 * be. A record timestamp is assumed to be in seconds instead of milliseconds if, read as seconds, it falls
 * within this range.
 */
const firstPlausibleMs = Date.UTC(2001, 0, 1)
const plausibleAheadMs = 366 * 24 * 3_600_000

/** Tells operators why segments are deleted, and how the timestamps of their records contributed to that. */
export function explainExpiry({ reason, segments }: Expiry, config: TopicLogConfig, nowMs: number): string {
  const { retentionMs, retentionBytes } = config
  // With tiered storage, these are the local retention limits.
  const local = isRemote(config) ? 'local.' : ''
  const what = segments.length === 1 ? 'a segment' : `${segments.length} segments`
  const offsets = `offsets ${segments[0]!.baseOffset} to ${segments.at(-1)!.nextOffset - 1}`
  const subject = `Deleting ${what} with ${offsets}`
  if (reason === 'start') return `${subject}, which are before the log start offset`
  if (reason === 'retention.bytes')
    return `${subject}, because the log is larger than ${local}retention.bytes=${retentionBytes}`
  const newest = segments.reduce((a, b) => (b.newestMs > a.newestMs ? b : a))
  const limit = `more than ${local}retention.ms=${retentionMs} ago`
  const { largestTimestampMs, newestMs } = newest
  if (largestTimestampMs < 0)
    return `${subject}, because they were last written at ${timeOf(newestMs)}, ${limit}; their records have no timestamps`
  const inSecondsMs = largestTimestampMs * 1000
  const isInSeconds = inSecondsMs > firstPlausibleMs && inSecondsMs < nowMs + plausibleAheadMs
  const hint = isInSeconds
    ? `. The producer seems to send timestamps in seconds instead of milliseconds: ${largestTimestampMs} s would be ${timeOf(inSecondsMs)}`
    : ''
  return `${subject}, because their newest timestamp is ${largestTimestampMs} (${timeOf(largestTimestampMs)}), ${limit}${hint}`
}

function timeOf(ms: number): string {
  const time = new Date(ms)
  return Number.isNaN(time.getTime()) ? 'not a valid time' : time.toISOString()
}
