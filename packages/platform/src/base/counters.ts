/**
 * Counters that would overflow their field in a protocol or a file.
 *
 * At 1,000 requests a second, an int32 lasts 25 days, and it runs out on all servers at about the same time. No
 * test runs that long. So a counter that can reach its limit takes its first value from `firstCount`, and a
 * simulation of an old cluster makes that value nearly the last one. The README of this package lists the
 * counters that never wrap.
 */
import type { Clock } from '../clock.ts'

export const maxInt32 = 0x7fff_ffff

/** The clock of a process that a test makes look old. Real clocks have no headroom. */
export interface AgedClock extends Clock {
  /**
   * The distance between a new counter and its limit. It is the same in all processes of a cluster, because
   * both ends of a session must agree on its first epoch.
   */
  readonly headroom?: number | undefined
}

/** Returns the first value of a counter: `usual`, or a value near `last` if the clock is aged. */
export function firstCount(clock: AgedClock, usual: number, last = maxInt32): number {
  return clock.headroom === undefined ? usual : last - clock.headroom
}

/** Increments an int32. It wraps to 1, because the protocols give 0 and negative values special meanings. */
export function nextCount(count: number): number {
  return count === maxInt32 ? 1 : count + 1
}

/** Compares two values of a wrapping counter that are less than 2³⁰ increments apart, as RFC 1982 does. */
export function isLaterCount(count: number, other: number): boolean {
  const distance = (count - other) & maxInt32
  return distance > 0 && distance < 2 ** 30
}
