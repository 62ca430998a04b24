import { type Clock, sleep } from '@vivarium/platform'

/** Timers can fire this much too early. */
export const earlyMs = 5

/**
 * Sleeps until the next multiple of `intervalMs` on the monotonic clock, so that all probes start at the same
 * moments. An idle machine then wakes up less often, and the samples of one round describe the same instant.
 */
export function untilNext(clock: Clock, intervalMs: number, signal: AbortSignal): Promise<void> {
  return sleep(clock, intervalMs - ((clock.monotonicMs() + earlyMs) % intervalMs) + earlyMs, signal)
}
