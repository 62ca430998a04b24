/**
 * A quantile sketch with a relative error of at most 1 %: DDSketch (Masson, Rim and Lee, 2019). It counts the
 * values in buckets whose bounds grow by a constant factor, which takes 115 buckets for each power of ten.
 *
 * A sketch is an immutable JSON value, because sliding windows share aggregates, and because tables forward
 * the old aggregate with the new one. The libraries for DDSketch, t-digest and HdrHistogram all change their
 * sketch in place. A sketch depends only on its values, and not on their order.
 *
 * Sketches are stored in changelogs, so the constants below must never change.
 */
import { partitionPoint } from '@vivarium/platform/internal/base'

export interface QuantileSketch {
  /** The buckets that are in use, in ascending order. A bucket has the sign of its values. */
  readonly buckets: readonly number[]
  /** The number of values in each of those buckets. */
  readonly counts: readonly number[]
  readonly total: number
  readonly min: number
  readonly max: number
}

const relativeError = 0.01
const growth = (1 + relativeError) / (1 - relativeError)
const logOfGrowth = Math.log(growth)
/** This offset gives even the smallest positive number a positive bucket. */
const bucketOfOne = 40_000

export function sketchOf(value: number): QuantileSketch {
  return { buckets: [bucketOf(value)], counts: [1], total: 1, min: value, max: value }
}

export function mergeSketches(a: QuantileSketch, b: QuantileSketch): QuantileSketch {
  let { buckets } = a
  const counts = a.counts.slice()
  for (const [i, bucket] of b.buckets.entries()) {
    const at = partitionPoint(buckets.length, j => buckets[j]! < bucket)
    if (buckets[at] !== bucket) {
      buckets = buckets.toSpliced(at, 0, bucket)
      counts.splice(at, 0, 0)
    }
    counts[at]! += b.counts[i]!
  }
  return {
    buckets,
    counts,
    total: a.total + b.total,
    min: Math.min(a.min, b.min),
    max: Math.max(a.max, b.max),
  }
}

/** Estimates the smallest value that is not exceeded by `percent` of all values (the nearest rank). */
export function percentileOf({ buckets, counts, total, min, max }: QuantileSketch, percent: number): number {
  // A percentage such as 99.9 is inexact in binary, which must not raise the rank.
  const rank = Math.ceil(((percent * total) / 100) * (1 - 4 * Number.EPSILON))
  if (rank <= 1) return min
  if (rank >= total) return max
  let at = 0
  for (let seen = counts[0]!; seen < rank; seen += counts[at]!) at++
  return Math.min(max, Math.max(min, middleOf(buckets[at]!)))
}

function bucketOf(value: number): number {
  if (value === 0) return 0
  return Math.sign(value) * (Math.ceil(Math.log(Math.abs(value)) / logOfGrowth) + bucketOfOne)
}

/** The value that has the same relative distance from both bounds of a bucket. */
function middleOf(bucket: number): number {
  return Math.sign(bucket) * growth ** (Math.abs(bucket) - bucketOfOne) * (1 - relativeError)
}
