import type { TimeRange } from '../../api/history.ts'

const maxPoints = 160
/**
 * The possible times between two points. With a fixed set of steps, and points at multiples of the step, a range
 * that slides or grows keeps most of its points. The monitor publishes a sample at least every six seconds.
 */
const stepsMs = [
  ...[6, 10, 15, 30, 45].map(seconds => seconds * 1_000),
  ...[1, 1.5, 2.5, 4, 6, 10, 15, 20, 30, 45, 75, 120, 180, 300].map(minutes => minutes * 60_000),
]

export function stepOf({ from, to }: TimeRange): number {
  return stepsMs.find(stepMs => stepMs * maxPoints >= to - from) ?? stepsMs.at(-1)!
}

/** Returns the times at which the points of a chart begin. The rates of the first point need a point before it. */
export function pointsOf({ from, to }: TimeRange, stepMs: number): number[] {
  const times: number[] = []
  for (let time = Math.max(0, from - (from % stepMs) - stepMs); time <= to; time += stepMs) times.push(time)
  return times
}
