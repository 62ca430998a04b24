import type { TaskContext } from '../task-context.ts'
import type { StepClock } from '../watermarks/step-clock.ts'

/**
 * Advances stream time with the wall clock, by calling `advance`, once no input has arrived for `idleMs`. The
 * caller must call the returned function for each record. If `idleMs` is null, stream time advances only with
 * records.
 */
export function advanceWhenIdle(
  task: TaskContext,
  idleMs: number | null,
  clock: StepClock,
  advance: () => void,
): () => void {
  if (idleMs === null) return () => {}
  let lastInputAtMs = task.wallClockMs
  task.addTimer({
    everyMs: Math.max(1, Math.floor(idleMs / 2)),
    by: 'wall-clock',
    run: nowMs => {
      // Records may be waiting during a pause, a rebalance or an outage, so that time does not count.
      const untilMs = Math.min(nowMs, task.readUntilMs)
      const quietMs = untilMs - lastInputAtMs
      if (quietMs < idleMs || clock.newestMs < 0) return
      clock.newestMs += quietMs
      clock.advanceTo(clock.newestMs)
      lastInputAtMs = untilMs
      advance()
    },
  })
  return () => {
    lastInputAtMs = task.wallClockMs
  }
}
