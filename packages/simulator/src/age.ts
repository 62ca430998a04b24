import { Chance } from './chance.ts'

/** How long the machines of a world have been running when its simulation starts. */
export interface Age {
  /** The wall-clock time at the start. */
  readonly startMs: number
  /** The monotonic time at the start. */
  readonly uptimeMs: number
  /** The distance between a new counter and its limit (`platform/src/base/counters.ts`). */
  readonly headroom?: number
}

export const young: Age = { startMs: 1_700_000_000_000, uptimeMs: 0 }

/** Unix time outgrows an int32 of seconds in 2038, 41 bits of milliseconds in 2039, and a uint32 of seconds in 2106. */
const wallLimitsMs = [2 ** 31 * 1_000, 2 ** 41, 2 ** 32 * 1_000]
/** An uptime in milliseconds outgrows an int32 after 25 days, and a uint32 after 50 days. */
const uptimeLimitsMs = [2 ** 31, 2 ** 32]
const oldShare = 0.3

/**
 * Draws the age of a seed's world. In an old world, clocks and counters reach their limits within the first
 * seconds. This draw does not use the world's random numbers, so it is independent of a scenario's other choices.
 * `minHeadroom` leaves room for the requests with which a scenario prepares its run.
 */
export function ageOf(seed: number, minHeadroom = 1): Age {
  const chance = new Chance(seed ^ 0x5eed_a6e)
  if (!chance.happens(oldShare)) return young
  return {
    startMs: chance.pick(wallLimitsMs) - chance.between(0, 20_000),
    uptimeMs: chance.pick(uptimeLimitsMs) - chance.between(0, 20_000),
    // Group epochs advance only a few times in a run, and correlation ids hundreds of times.
    headroom: minHeadroom + chance.below(chance.pick([4, 20, 200])),
  }
}
