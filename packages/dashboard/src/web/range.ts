import { computed, type Signal, signal } from '@preact/signals'
import { dateTime, time } from './format.ts'
import { param, setParams } from './location.ts'

// The time range that all pages show. It is read from the URL: `since=24h`, or
// `since=2026-12-24T01:00:00.000Z&until=…`. If the URL has no range, the pages are live.

const minuteMs = 60_000
/** Ranges that end now, by their name in the address. */
export const recent = [
  { name: '1h', text: 'Last hour', ms: 60 * minuteMs },
  { name: '6h', text: 'Last 6 hours', ms: 360 * minuteMs },
  { name: '24h', text: 'Last 24 hours', ms: 1_440 * minuteMs },
  { name: '7d', text: 'Last 7 days', ms: 10_080 * minuteMs },
] as const
/** Times are rounded to this, so that requests for one page ask for the same range. */
const roundedMs = 30_000
export const maxRangeMs = 31 * 1_440 * minuteMs

export interface Range {
  /** Identifies the range, also while time passes. */
  key: string
  text: string
  /** Milliseconds after which there is more to see; 0 for a range that is over. */
  everyMs: number
  /** Milliseconds since the Unix epoch, as the API takes them. */
  bounds(): { from: string; to: string }
}

/**
 * A default time range set by the current page, such as the duration of an incident. A range in the URL takes
 * precedence.
 */
export const pageRange: Signal<Range | null> = signal(null)

/** null: live. */
export const range = computed((): Range | null => {
  const since = param('since')
  const known = recent.find(({ name }) => name === since)
  if (known !== undefined) {
    const bounds = () => {
      const to = Math.ceil(Date.now() / roundedMs) * roundedMs
      return { from: String(to - known.ms), to: String(to) }
    }
    return { key: known.name, text: known.text, everyMs: roundedMs, bounds }
  }
  const [from, to] = [Date.parse(since), Date.parse(param('until'))]
  if (!(from < to && to - from <= maxRangeMs)) return pageRange.value
  const isOneDay = new Date(from).toDateString() === new Date(to).toDateString()
  const end = isOneDay ? time(to).slice(0, 5) : short(to)
  const bounds = () => ({ from: String(from), to: String(to) })
  return { key: `${from} ${to}`, text: `${short(from)} to ${end}`, everyMs: 0, bounds }
})

function short(ts: number): string {
  return dateTime(ts, Date.now()).replace(/(\d\d:\d\d):\d\d$/, '$1')
}

/** Parameters of an address that shows the time between two moments. */
export function between(fromMs: number, toMs: number): { since: string; until: string } {
  return { since: new Date(fromMs).toISOString(), until: new Date(toMs).toISOString() }
}

/** `name` is one of `recent`; empty for live pages. */
export function showRecent(name: string): void {
  setParams({ since: name, until: '' }, { isStep: true })
}

export function showBetween(fromMs: number, toMs: number): void {
  setParams(between(fromMs, toMs), { isStep: true })
}
