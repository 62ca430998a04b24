/** Recognises the timestamps that log4j, logback, syslog and container runtimes write. Pure. */
import type { Written } from './log-line.ts'

const dayMs = 86_400_000
const months = ['jan', 'feb', 'mar', 'apr', 'may', 'jun', 'jul', 'aug', 'sep', 'oct', 'nov', 'dec']

const weekday = '(?:(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun)[a-z]{0,6},? )?'
const monthName = '(?<month>(?:Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec)[a-z]{0,6})\\.?'
const fraction = '(?:[,.:](?<fraction>\\d{1,9}))?'
const clock = `(?<hour>\\d\\d?):(?<minute>\\d\\d):(?<second>\\d\\d)${fraction}(?: (?<half>[AP]M)\\b)?`
const zone = '(?<zone>Z|[+-]\\d\\d(?::?\\d\\d)?| [+-]\\d\\d:?\\d\\d| ?(?:UTC|GMT)(?:[+-]\\d\\d:?\\d\\d)?)?'

const formats = [
  // 2026-03-02 10:15:30,123 and 2026/03/02T10:15:30+01:00
  `(?<year>\\d{4})[-/.](?<month>\\d\\d?)[-/.](?<day>\\d\\d?)(?:[T_/|,-]| {1,2})${clock}${zone}`,
  // 10:15:30.123
  `${clock}${zone}`,
  // 26/03/02 10:15:30, 02.03.2026 10:15:30 and 03/02/2026 10:15:30
  `(?<first>\\d\\d?)[-/.](?<middle>\\d\\d?)[-/.](?<last>\\d{4}|\\d\\d)[ T_-]${clock}${zone}`,
  // 02 Mar 2026 10:15:30,123 and 02/Mar/2026:10:15:30 +0000
  `${weekday}(?<day>\\d\\d?)[ /-]${monthName}(?:[ /-](?<year>\\d{4}|\\d\\d))?[ :;]${clock}${zone}`,
  `(?<year>\\d{4})[ /-]${monthName}[ /-](?<day>\\d\\d?) ${clock}${zone}`,
  // Mon Mar 02 10:15:30 UTC 2026
  `${weekday}${monthName} (?<day>\\d\\d) ${clock}${zone}(?: [A-Z]{3,4})? (?<year>20\\d\\d)`,
  // Mar 02, 2026 10:15:30 AM and Mar  2 10:15:30
  `${weekday}${monthName}[ -]{1,2}(?<day>\\d\\d?)(?:,? (?<year>\\d{4}))?,? ${clock}${zone}`,
  // 03-02 10:15:30
  `(?<month>\\d\\d)[-/](?<day>\\d\\d) ${clock}${zone}`,
  // 20260302 10:15:30
  `(?<year>20\\d\\d)(?<month>\\d\\d)(?<day>\\d\\d)[ T_-]${clock}${zone}`,
  // 20260302T101530,123 and 20260302101530123
  `(?<year>20\\d\\d)(?<month>\\d\\d)(?<day>\\d\\d)[ T_-]?(?<hour>\\d\\d)(?<minute>\\d\\d)(?<second>\\d\\d)(?:[,.]?(?<fraction>\\d{1,9}))?${zone}`,
  // Seconds or milliseconds since the Unix epoch, from 2014 to 2033.
  '(?<epoch>1[4-9]\\d{8})(?:\\.?(?<fraction>\\d{3})\\d{0,6})?',
].map(format => new RegExp(`${format}(?!\\d)`, 'y'))

/**
 * Every supported timestamp starts with this pattern. Checking it first avoids trying all formats on ordinary
 * words.
 */
const start = /\d|[ADFJMNOSTW][a-z]{2}[a-z]{0,6}[.,]?[ -]{1,2}[\dADFJMNOS]/y

/** The raw text of each part of a timestamp, keyed by the capture group names in `formats`. */
export type TimeParts = Readonly<Record<string, string | undefined>>

/**
 * Parses the timestamp at index `from`, and returns it with its end index. Missing parts, such as the year,
 * are inferred from `nowMs`.
 */
export function timestampAt(
  text: string,
  from: number,
  nowMs: number,
): { written: Written; end: number } | null {
  start.lastIndex = from
  if (!start.test(text)) return null
  for (const format of formats) {
    format.lastIndex = from
    const parts = format.exec(text)?.groups
    const written = parts === undefined ? null : writtenOf(parts, nowMs)
    if (written !== null) return { written, end: format.lastIndex }
  }
  return null
}

/** Converts the parts of a timestamp to a time. Returns null if they are out of range, such as month 13. */
export function writtenOf(parts: TimeParts, nowMs: number): Written | null {
  const millisecond = Number((parts.fraction ?? '').padEnd(3, '0').slice(0, 3))
  if (parts.epoch !== undefined)
    return { writtenMs: Number(parts.epoch) * 1000 + millisecond, isZoned: true, assumed: null }
  const [minute, second] = [Number(parts.minute ?? 0), Number(parts.second ?? 0)]
  let hour = Number(parts.hour ?? 0)
  if (parts.half !== undefined) hour = (hour % 12) + (parts.half.toUpperCase() === 'PM' ? 12 : 0)
  // Second 60 is a leap second.
  if (hour > 24 || minute > 59 || second > 60) return null
  const offsetMs = offsetMsOf(parts.zone)
  const clockMs = ((hour * 60 + minute) * 60 + second) * 1000 + millisecond - (offsetMs ?? 0)
  const { midnights, assumed } = datesOf(parts, nowMs)
  let writtenMs: number | null = null
  for (const midnightMs of midnights) {
    if (Number.isNaN(midnightMs)) continue
    const candidateMs = midnightMs + clockMs
    if (writtenMs === null || Math.abs(candidateMs - nowMs) < Math.abs(writtenMs - nowMs))
      writtenMs = candidateMs
  }
  return writtenMs === null ? null : { writtenMs, isZoned: offsetMs !== null, assumed }
}

/**
 * Returns every possible interpretation of a date, each as midnight UTC. An invalid interpretation is NaN.
 */
function datesOf(parts: TimeParts, nowMs: number): { midnights: number[]; assumed: Written['assumed'] } {
  const { year, month, day, first, middle, last } = parts
  if (first !== undefined) {
    const [a, b, c] = [Number(first), Number(middle), Number(last)]
    const midnights = [midnightOf(c, b, a), midnightOf(c, a, b), midnightOf(a, b, c)]
    const readings = new Set(midnights.filter(ms => !Number.isNaN(ms)))
    return { midnights, assumed: readings.size > 1 ? 'order' : null }
  }
  if (month === undefined || day === undefined) {
    const todayMs = Math.floor(nowMs / dayMs) * dayMs
    return { midnights: [todayMs - dayMs, todayMs, todayMs + dayMs], assumed: 'date' }
  }
  const monthNumber = Number(month) || months.indexOf(month.slice(0, 3).toLowerCase()) + 1
  if (year !== undefined)
    return { midnights: [midnightOf(Number(year), monthNumber, Number(day))], assumed: null }
  const thisYear = new Date(nowMs).getUTCFullYear()
  const years = [thisYear - 1, thisYear, thisYear + 1]
  return {
    midnights: years.map(candidateYear => midnightOf(candidateYear, monthNumber, Number(day))),
    assumed: 'year',
  }
}

function midnightOf(year: number, month: number, day: number): number {
  if (month < 1 || month > 12 || day < 1 || day > 31) return Number.NaN
  return Date.UTC(year < 100 ? 2000 + year : year, month - 1, day)
}

/**
 * Returns a zone's UTC offset; null if the zone is missing, or is a possibly ambiguous abbreviation such as
 * IST.
 */
function offsetMsOf(zone: string | undefined): number | null {
  if (zone === undefined) return null
  const [, sign, hours, minutes = 0] = /([+-])(\d\d):?(\d\d)?/.exec(zone) ?? []
  if (sign === undefined) return /Z$|UTC|GMT/.test(zone) ? 0 : null
  return (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60_000
}
