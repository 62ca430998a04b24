import type { AligningClock } from '../base/aligned-timers.ts'
import type { Clock, Timer } from '../clock.ts'

// Looking up the global each time costs more than the call.
const { performance } = globalThis

/** Node fires a timer with a longer delay after 1 ms. */
const maxDelayMs = 2 ** 31 - 1

const clock: AligningClock = {
  wallMs: () => Date.now(),
  monotonicMs: () => performance.now(),
  soon: task => void setImmediate(task),
  // Round the delay up. Node would round the delay down, which would wake a caller just before its deadline.
  // A deadline may have just passed, and Node prints a warning about a negative delay.
  after: (delayMs, task) =>
    delayMs > maxDelayMs
      ? inParts(delayMs, task, false)
      : cancellable(setTimeout(task, Math.max(0, Math.ceil(delayMs)))),
  every: (intervalMs, task) =>
    intervalMs > maxDelayMs ? inParts(intervalMs, task, true) : cancellable(setInterval(task, intervalMs)),
  alignsTimers: true,
}

/** The machine's clock. */
export const nodeClock: Clock = clock

function cancellable(timer: NodeJS.Timeout): Timer {
  return { cancel: () => clearTimeout(timer) }
}

/** Splits a long delay into several shorter ones. */
function inParts(delayMs: number, task: () => void, repeats: boolean): Timer {
  const parts = Math.ceil(delayMs / maxDelayMs)
  let passed = 0
  const timer = setInterval(
    () => {
      if (++passed % parts !== 0) return
      if (!repeats) clearInterval(timer)
      task()
    },
    Number.isFinite(delayMs) ? delayMs / parts : maxDelayMs,
  )
  return cancellable(timer)
}
