/**
 * Makes periodic timers fire at the same moments, so that an idle process wakes up less often.
 *
 * A process that wakes up finds its CPU caches cold, so the first task costs far more than the tasks that
 * follow it. Timers coincide if they all fire at multiples of their intervals. Brokers use the wall clock
 * for this, so that the timers of different brokers coincide too. A broker then sends its own heartbeats and
 * answers the heartbeats of its peers in one wake-up.
 *
 *     unaligned   A . . B . C . . . A . . B . C . . .
 *     aligned     ABC . . . . . . . ABC . . . . . . .
 *
 * Invariants:
 * - Alignment never lengthens an interval, so it never delays the detection of a failure.
 * - Alignment shortens an interval by a bounded fraction, even if the wall clock jumps.
 */
import type { Clock, Timer } from '../clock.ts'

export interface AligningClock extends Clock {
  /**
   * Whether periodic tasks align their timers. Simulated clocks leave timers unaligned, which exercises more
   * orders of events.
   */
  readonly alignsTimers?: boolean
}

/** Node's timers can fire early. A timer that is early by at most this many milliseconds counts as on time. */
const earlyMs = 5

/** Returns the most recent multiple of `intervalMs`. */
export function lastMultipleMs(nowMs: number, intervalMs: number): number {
  return Math.floor((nowMs + earlyMs) / intervalMs) * intervalMs
}

/** Returns the time from `nowMs` until the next multiple of `intervalMs`. */
export function untilNextMultipleMs(nowMs: number, intervalMs: number): number {
  return lastMultipleMs(nowMs, intervalMs) + intervalMs - nowMs
}

/**
 * Returns how long a periodic task should wait before its next run. The result is `intervalMs`, shortened by
 * at most the fraction `maxShortening`. With the default of 5 %, a task is aligned after about 20 runs.
 */
export function alignedDelayMs(clock: AligningClock, intervalMs: number, maxShortening = 0.05): number {
  if (!clock.alignsTimers || intervalMs <= 0) return intervalMs
  const shortestMs = Math.ceil(intervalMs * (1 - maxShortening))
  return Math.min(
    intervalMs,
    Math.max(shortestMs, Math.ceil(untilNextMultipleMs(clock.wallMs(), intervalMs))),
  )
}

/** Calls `task` periodically, as `Clock.every` does, but aligns the calls with other timers. */
export function everyAligned(clock: AligningClock, intervalMs: number, task: () => void): Timer {
  if (!clock.alignsTimers) return clock.every(intervalMs, task)
  const plan = (): Timer =>
    clock.after(alignedDelayMs(clock, intervalMs), () => {
      // Plan the next call first, so that the task can cancel it.
      timer = plan()
      task()
    })
  let timer = plan()
  return { cancel: () => timer.cancel() }
}
