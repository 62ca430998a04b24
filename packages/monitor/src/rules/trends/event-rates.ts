import { getOrInsert } from '@vivarium/platform/internal/base'
import type { LogRecord, MetricsRecord } from '../../records.ts'
import { type Baseline, learn, usualUpTo } from './baseline.ts'
import { type HourlyPeaks, notePeak, peakAround } from './hourly-peaks.ts'

/** An event rate, counted per minute. */
export interface EventRate {
  /** Minutes since the Unix epoch. */
  minute: number
  count: number
  usual: Baseline | undefined
  /** The first minute. It may be missing in a stored state. */
  since?: number
  peaks?: HourlyPeaks
  /** Name used in alerts. */
  name: string
}

/** Set while this minute's count is anomalous. */
export interface Anomaly {
  name: string
  count: number
  usualUpTo: number
}

/** All rates under anomaly detection: log entries by kind, and requests by server. */
export type EventRates = Record<string, EventRate>

const minuteMs = 60_000
/** Traffic has daily peaks, such as the morning or a nightly job, which must be learned first. */
const learnedMinutes = 24 * 60
/** Maximum number of kinds of log entries that are tracked; the least recently seen are evicted. */
const maxEventRates = 500
/** Fewer entries than this in a minute are never anomalous. */
const entriesSlack = 20
/** A count is anomalous only if it exceeds the baseline by this factor. */
const anomalyFactor = 2
/** Requests vary: an increase of less than this share of the mean is not anomalous. */
const requestsSlack = 1

/** Counts a log entry by its kind. Returns whether this minute has more of them than usual. */
export function countEntry(habits: EventRates, record: LogRecord, ts: number): boolean {
  const key = keyOf(record.template)
  const known = habits[key]
  if (known === undefined) forgetOldest(habits)
  const name = record.message.slice(0, 120)
  if (known === undefined || ts >= (known.minute + 1) * minuteMs)
    return anomalyOf(countAt(habits, key, name, ts, 1)) !== null
  known.count++
  known.name = name
  return anomalyOf(known) !== null
}

/** Caches the map key for each recent template, because looking up a freshly concatenated string is slow. */
const keys = new Map<string, string>()

function keyOf(template: string): string {
  if (keys.size > 4 * maxEventRates) keys.clear()
  return getOrInsert(keys, template, () => `log ${template}`)
}

/** Counts the requests that a server has received since the previous sample. */
export function countRequests(
  habits: EventRates,
  now: MetricsRecord,
  before: MetricsRecord | undefined,
): void {
  const received = now.values.packets_received
  const earlier = before?.values.packets_received
  if (received === undefined || earlier === undefined || received < earlier) return
  countAt(habits, `requests ${now.server}`, `requests to ${now.server}`, now.ts, received - earlier)
}

function countAt(habits: EventRates, key: string, name: string, ts: number, by: number): EventRate {
  const minute = Math.floor(ts / minuteMs)
  let rate = habits[key] ?? { minute, count: 0, usual: undefined, name, since: minute, peaks: {} }
  if (minute > rate.minute) {
    let usual = learn(rate.usual, rate.count)
    // Minutes without events also count towards the baseline, up to a maximum of an hour.
    for (let quiet = rate.minute + 1; quiet < Math.min(minute, rate.minute + 60); quiet++)
      usual = learn(usual, 0)
    const { since = minute, peaks = {}, count } = rate
    // Counts this low are never anomalous, so there is no need to remember them.
    if (count > slackOf(rate)) notePeak(peaks, { count, minute: rate.minute })
    rate = { minute, count: 0, usual, name, since, peaks }
  }
  rate.count += by
  rate.name = name
  habits[key] = rate
  return rate
}

function forgetOldest(habits: EventRates): void {
  const tracked = Object.keys(habits)
  if (tracked.length < maxEventRates) return
  const oldest = tracked.reduce((a, b) => (habits[a]!.minute <= habits[b]!.minute ? a : b))
  delete habits[oldest]
}

/** By how much a count may exceed the mean in any case. */
function slackOf({ name, usual }: Pick<EventRate, 'name' | 'usual'>): number {
  return name.startsWith('requests ') ? Math.max(1_000, (usual?.mean ?? 0) * requestsSlack) : entriesSlack
}

function anomalyOf(rate: EventRate): Anomaly | null {
  const { name, minute, count, usual, since = minute, peaks } = rate
  if (minute - since < learnedMinutes) return null
  const lately = usualUpTo(usual, slackOf(rate))
  if (lately === null || count <= lately * anomalyFactor) return null
  const limit = Math.max(lately, peakAround(peaks ?? {}, minute))
  return count <= limit * anomalyFactor ? null : { name, count, usualUpTo: limit }
}

/** All counts that are anomalous in the current minute, by key. */
export function anomalies(habits: EventRates, nowMs: number): Map<string, Anomaly> {
  const minute = Math.floor(nowMs / minuteMs)
  const found = new Map<string, Anomaly>()
  for (const [key, rate] of Object.entries(habits)) {
    // The alert stays for a minute, so that operators can read it.
    const anomaly = rate.minute >= minute - 1 ? anomalyOf(rate) : null
    if (anomaly !== null) found.set(key, anomaly)
  }
  return found
}
