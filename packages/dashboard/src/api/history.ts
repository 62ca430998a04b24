import type { Severity } from '@vivarium/monitor'
import { z } from 'zod'
import type { Sample, ThroughputSample } from './live.ts'

/** Charts of a past time. Their values are means over `stepMs`. */
export interface PastCharts {
  stepMs: number
  samples: Sample[]
  throughput: ThroughputSample[]
}

/** A consumer group over time. */
export interface PastGroup {
  stepMs: number
  points: {
    ts: number
    /** The number of records that the group had not consumed yet; null after a time without samples. */
    lag: number | null
    /** Further records that it may not have consumed, because it had never committed their partitions. */
    unknownLag: number
    /** Mean rates since the previous point; null if they are not known. */
    writtenPerSecond: number | null
    readPerSecond: number | null
  }[]
}

/**
 * An event such as an alert, restart or election. Events appear as marks in charts and in incident timelines.
 */
export interface ClusterEvent {
  ts: number
  kind: 'alert' | 'resolved' | 'expired' | 'down' | 'restart' | 'election' | 'config'
  text: string
  /** The server, broker, group or topic that the event is about. */
  subject?: string | undefined
  /** Only for changes whose values are known: the setting, quota or ACL that has changed. */
  setting?: string | undefined
  /** Only for alerts: the name of the alert's rule. */
  rule?: string | undefined
  /** Only for alerts: the alert's severity. `incident` is the id of the alert's incident. */
  severity?: Severity | undefined
  incident?: string | undefined
}

const longestMs = 31 * 24 * 3_600_000
const time = z.coerce.number<string>().int().min(0)

/** Whether a range has a start before its end. Without a range, both are 0. */
export function isRange({ from, to }: { from: number; to: number }): boolean {
  return (from === 0 && to === 0) || (from < to && to - from <= longestMs)
}
export const badRange = { path: ['to'], error: 'must come after `from`, by 31 days at most' }

/** A time range, in milliseconds since the Unix epoch. */
export const timeRange = z.object({ from: time, to: time }).refine(isRange, badRange)
export type TimeRange = z.output<typeof timeRange>

/** A range that may be left out. */
export const optionalRange = { from: time.default(0), to: time.default(0) }
/** An optional time range, which defaults to the last few minutes. */
export const recentOrRange = z.object(optionalRange).refine(isRange, badRange)
