import { partitionPoint, withBigints } from '@vivarium/platform/internal/base'

interface Scored<V> {
  readonly score: number
  readonly value: V
}

/** Values by descending score. Their JSON breaks ties, so that the order of arrival does not matter. */
export type Ranking<V> = readonly Scored<V>[]

/** Returns the first `n` values of both rankings and, `withTies`, all others with the score of the last. */
export function mergeRankings<V>(a: Ranking<V>, b: Ranking<V>, n: number, withTies: boolean): Ranking<V> {
  let merged = a
  for (const added of b) {
    if (merged.length >= n && added.score < merged[n - 1]!.score) break
    const at = partitionPoint(merged.length, i => ranksBefore(merged[i]!, added))
    merged = merged.toSpliced(at, 0, added)
  }
  if (merged.length <= n) return merged
  const lowest = merged[n - 1]!.score
  const length = withTies ? partitionPoint(merged.length, i => merged[i]!.score >= lowest) : n
  return length === merged.length ? merged : merged.slice(0, length)
}

function ranksBefore<V>(a: Scored<V>, b: Scored<V>): boolean {
  return a.score === b.score
    ? JSON.stringify(a.value, withBigints) < JSON.stringify(b.value, withBigints)
    : a.score > b.score
}
