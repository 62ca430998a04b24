import type { LogRecord, MetricsRecord } from '../records.ts'
import { type Baseline, learn, usualUpTo } from './baseline.ts'
import { type HourlyPeaks, notePeak, peakAround } from './hourly-peaks.ts'

/** A number of events, counted minute by minute. */
export interface Habit {
  /** Minutes since the Unix epoch. */
  minute: number
  count: number
  usual: Baseline | undefined
  /** The first minute. Earlier releases left it out. */
  since?: number
  peaks?: HourlyPeaks
  /** Name used in alerts. */
  name: string
}

/** Set while the number of this minute is unusual. */
export interface Surprise {
  name: string
  count: number
  usualUpTo: number
}

/** All counts that are watched without a threshold: kinds of log entries, and requests of each server. */
export type Habits = Record<string, Habit>

const minuteMs = 60_000
/** A day has times at which more happens, such as the morning or a nightly job. They must be known first. */
const learnedMinutes = 24 * 60
/** Kinds of log entries that are remembered; the least recent ones are forgotten. */
const maxHabits = 500
/** Fewer entries than this in a minute are never unusual. */
const entriesSlack = 20
/** A count is unusual only if it is larger than the usual one by this factor. */
const remarkable = 2
/** Requests vary: an increase of less than this share of the mean is not unusual. */
const requestsSlack = 1

/** Counts a log entry by its kind. Returns whether this minute has more of them than usual. */
export function countEntry(habits: Habits, record: LogRecord): boolean {
  const key = `log ${record.template}`
  if (!(key in habits)) forgetOldest(habits)
  const habit = countAt(habits, key, record.message.slice(0, 120), record.ts, 1)
  return surpriseOf(habit) !== null
}

/** Counts the requests that a server has received since the sample before. */
export function countRequests(habits: Habits, now: MetricsRecord, before: MetricsRecord | undefined): void {
  const received = now.values.packets_received
  const earlier = before?.values.packets_received
  if (received === undefined || earlier === undefined || received < earlier) return
  countAt(habits, `requests ${now.server}`, `requests to ${now.server}`, now.ts, received - earlier)
}

function countAt(habits: Habits, key: string, name: string, ts: number, by: number): Habit {
  const minute = Math.floor(ts / minuteMs)
  let habit = habits[key] ?? { minute, count: 0, usual: undefined, name, since: minute, peaks: {} }
  if (minute > habit.minute) {
    let usual = learn(habit.usual, habit.count)
    // Minutes without any event count, too. An hour of them is enough.
    for (let quiet = habit.minute + 1; quiet < Math.min(minute, habit.minute + 60); quiet++)
      usual = learn(usual, 0)
    const { since = minute, peaks = {}, count } = habit
    // Counts this low are never unusual, so there is no need to remember them.
    if (count > slackOf(habit)) notePeak(peaks, { count, minute: habit.minute })
    habit = { minute, count: 0, usual, name, since, peaks }
  }
  habit.count += by
  habit.name = name
  habits[key] = habit
  return habit
}

function forgetOldest(habits: Habits): void {
  const keys = Object.keys(habits)
  if (keys.length < maxHabits) return
  const oldest = keys.reduce((a, b) => (habits[a]!.minute <= habits[b]!.minute ? a : b))
  delete habits[oldest]
}

/** By how much a count may exceed the mean in any case. */
function slackOf({ name, usual }: Pick<Habit, 'name' | 'usual'>): number {
  return name.startsWith('requests ') ? Math.max(1_000, (usual?.mean ?? 0) * requestsSlack) : entriesSlack
}

function surpriseOf(habit: Habit): Surprise | null {
  const { name, minute, count, usual, since = minute, peaks = {} } = habit
  const lately = usualUpTo(usual, slackOf(habit))
  if (lately === null || minute - since < learnedMinutes) return null
  const limit = Math.max(lately, peakAround(peaks, minute))
  return count <= limit * remarkable ? null : { name, count, usualUpTo: limit }
}

/** All counts that are unusual in the present minute, by key. */
export function surprises(habits: Habits, nowMs: number): Map<string, Surprise> {
  const minute = Math.floor(nowMs / minuteMs)
  const found = new Map<string, Surprise>()
  for (const [key, habit] of Object.entries(habits)) {
    // The alert stays for a minute, so that people can read it.
    const surprise = habit.minute >= minute - 1 ? surpriseOf(habit) : null
    if (surprise !== null) found.set(key, surprise)
  }
  return found
}
