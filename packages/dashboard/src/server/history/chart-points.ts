import type { TimeRange } from '../../api/history.ts'

const maxPoints = 160
/**
 * The allowed intervals between chart points. Points lie at multiples of the interval, so a time range that
 * slides or grows can reuse most of its cached points. The smallest interval is six seconds, because the
 * monitor publishes a sample at least that often.
 */
const stepsMs = [
  ...[6, 10, 15, 30, 45].map(seconds => seconds * 1_000),
  ...[1, 1.5, 2.5, 4, 6, 10, 15, 20, 30, 45, 75, 120, 180, 300].map(minutes => minutes * 60_000),
]

/** Samples are this far apart only if none could be taken, or if they were picked from a long time. */
const minGapMs = 120_000

/** Whether a chart must interrupt its lines between two samples that are `spanMs` apart. */
export function isGap(spanMs: number, stepMs: number): boolean {
  return spanMs > Math.max(minGapMs, 3 * stepMs)
}

export function stepOf({ from, to }: TimeRange): number {
  return stepsMs.find(stepMs => stepMs * maxPoints >= to - from) ?? stepsMs.at(-1)!
}

/**
 * Returns the start time of each point of a chart. An extra point precedes the range, so that rates can be
 * computed for the first visible point.
 */
export function pointsOf({ from, to }: TimeRange, stepMs: number): number[] {
  const times: number[] = []
  for (let time = Math.max(0, from - (from % stepMs) - stepMs); time <= to; time += stepMs) times.push(time)
  return times
}
