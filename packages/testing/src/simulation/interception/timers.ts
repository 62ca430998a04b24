import { AsyncResource } from 'node:async_hooks'
import timers from 'node:timers'
import type { Actor } from '../actor.ts'
import type { Patches } from './patches.ts'

// Moves timers to simulated time. The global timer functions, node:timers/promises and AbortSignal.timeout
// all create a Timeout or an Immediate object, and the simulation takes over each such object as Node creates
// it. Unlike replacing `setTimeout`, this also works if a module saved the function in a variable before the
// simulation began.

type Callback = (...args: unknown[]) => void

export interface NodeTimeout extends NodeJS.Timeout {
  _idleTimeout: number
  /** The timer's callback. Node sets this field to null when the timer is cleared. */
  _onTimeout: Callback
  _timerArgs?: unknown[]
  _repeat: number | null
}

export interface NodeImmediate extends NodeJS.Immediate {
  _onImmediate: Callback
  _argv?: unknown[]
}

const { clearTimeout } = timers
const neverMs = 2 ** 31 - 1
/**
 * The simulated delay of `setImmediate`. With no delay, a loop that polls with `setImmediate` would keep
 * simulated time from advancing, and so would never end.
 */
const immediateMs = 0.25

const cancellations = new WeakMap<object, () => void>()

/**
 * Runs a timer's `task` after a simulated delay. A fault can be injected just before the task runs. Returns a
 * function that cancels the call.
 */
function wake(actor: Actor, delayMs: number, scope: AsyncResource, isDue: () => boolean, task: () => void) {
  const proceed = () => isDue() && scope.runInAsyncScope(() => actor.enter(task))
  const text = () => 'continued after a timer'
  return actor.after(delayMs, () => {
    if (isDue()) actor.step({ name: 'timer', phase: 'before', isWork: true, text, faults: [], proceed })
  })
}

/**
 * Moves a new timer to simulated time. This function runs before Node schedules the timer, and sets the real
 * delay to the maximum, so that Node never fires the timer itself.
 */
export function adoptTimeout(actor: Actor, timer: NodeTimeout): void {
  const delayMs = Math.trunc(timer._idleTimeout)
  timer._idleTimeout = neverMs
  if (actor.isOver) return void timer.unref()
  const scope = new AsyncResource('SimulatedTimer')
  const isSet = () => Boolean(timer._onTimeout)
  const handle = { isAlive: () => isSet() && timer.hasRef(), close: () => clearTimeout(timer) }
  let generation = 0
  const fire = () => {
    const { _onTimeout, _timerArgs } = timer
    if (timer._repeat === null) {
      actor.handles.delete(handle)
      clearTimeout(timer)
      // Restore the callback that `clearTimeout` has removed, because `refresh` can restart a timer that has
      // fired.
      Object.assign(timer, { _onTimeout, _timerArgs })
    } else arm()
    _onTimeout.apply(timer, _timerArgs ?? [])
  }
  const arm = () => {
    const own = ++generation
    const isDue = () => {
      if (!isSet()) actor.handles.delete(handle)
      return isSet() && own === generation
    }
    actor.handles.add(handle)
    wake(actor, delayMs, scope, isDue, fire)
    return timer
  }
  timer.refresh = arm
  arm()
}

export function adoptImmediate(actor: Actor, immediate: NodeImmediate): void {
  const { _onImmediate, _argv = [] } = immediate
  immediate._onImmediate = () => {}
  const handle = { isAlive: () => true }
  const fire = () => {
    actor.handles.delete(handle)
    _onImmediate.apply(immediate, _argv)
  }
  actor.handles.add(handle)
  cancellations.set(immediate, () => actor.handles.delete(handle))
  wake(actor, immediateMs, new AsyncResource('SimulatedTimer'), () => actor.handles.has(handle), fire)
}

/**
 * Keeps the signals of `AbortSignal.timeout` from being garbage collected. Node cancels the timer of a
 * collected signal at an unpredictable moment, so a replay could fire different timers than the original run.
 */
export function interceptTimeoutSignals(patches: Patches): void {
  patches.replace(AbortSignal, 'timeout', (actor, args, original) => {
    const signal = original(...args)
    actor.retained.push(signal)
    return signal
  })
}

/**
 * Makes `clearImmediate` cancel the simulated callback too. The Immediate object cannot show whether it was
 * cleared, because Node marks every Immediate as finished in the next real turn of the event loop.
 */
export function interceptClearImmediate(patches: Patches): void {
  for (const target of [globalThis, timers])
    patches.replace(target, 'clearImmediate', (_, [immediate], original) => {
      cancellations.get(immediate)?.()
      return original(immediate)
    })
}
