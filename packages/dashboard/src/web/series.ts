import type { Sample } from '../api/live.ts'

/** One column of times in seconds, then one of values for each name. */
export type Series = [number[], ...(number | null)[][]]

/**
 * Aligns the samples of several servers to common time steps. If a server has no sample in a step, its series
 * has a gap there.
 */
export function seriesOf(
  samples: readonly Sample[],
  names: readonly string[],
  pick: (sample: Sample) => number | null,
  stepSeconds: number,
): Series {
  const rows = new Map<number, { sum: number; count: number }[]>()
  let first = Number.POSITIVE_INFINITY
  let last = 0
  for (const sample of samples) {
    const column = names.indexOf(sample.server)
    const step = Math.floor(sample.ts / 1000 / stepSeconds)
    first = Math.min(first, step)
    last = Math.max(last, step)
    const value = pick(sample)
    if (column < 0 || value === null) continue
    const row = rows.get(step) ?? names.map(() => ({ sum: 0, count: 0 }))
    row[column]!.sum += value
    row[column]!.count++
    rows.set(step, row)
  }
  const steps = Array.from({ length: last === 0 ? 0 : last - first + 1 }, (_, index) => first + index)
  return [
    steps.map(step => step * stepSeconds),
    ...names.map((_, column) =>
      steps.map(step => {
        const cell = rows.get(step)?.[column]
        return cell === undefined || cell.count === 0 ? null : cell.sum / cell.count
      }),
    ),
  ]
}
