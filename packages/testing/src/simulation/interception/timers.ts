import { AsyncResource } from 'node:async_hooks'
import timers from 'node:timers'
import type { Actor } from '../actor.ts'
import type { Patches } from './patches.ts'

// Every way to wait in Node ends in a Timeout or an Immediate: the globals, node:timers/promises, AbortSignal.timeout, and references
// that modules took long ago. So the simulation takes over those objects as they are created, instead of replacing the functions.

type Callback = (...args: unknown[]) => void

export interface NodeTimeout extends NodeJS.Timeout {
  _idleTimeout: number
  /** Null once the timer is cleared. */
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
/** Time must pass, or a loop that yields with `setImmediate` would wait forever. */
const immediateMs = 0.25

const cancellations = new WeakMap<object, () => void>()

/**
 * Calls the program after a delay, in a step at which a fault can strike. Returns a function that cancels the
 * call.
 */
function wake(actor: Actor, delayMs: number, scope: AsyncResource, isDue: () => boolean, task: () => void) {
  const proceed = () => isDue() && scope.runInAsyncScope(() => actor.enter(task))
  const text = () => 'continued after a timer'
  return actor.after(delayMs, () => {
    if (isDue()) actor.step({ name: 'timer', phase: 'before', isWork: true, text, faults: [], proceed })
  })
}

/** Moves a timer to simulated time. Node has not inserted it into its own lists yet. */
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
      // The callback is restored, because `refresh` can restart a timer that has fired.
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

/** Node clears the timer of an unused signal in a garbage collection, which would remove a step at a random moment. */
export function interceptTimeoutSignals(patches: Patches): void {
  patches.replace(AbortSignal, 'timeout', (actor, args, original) => {
    const signal = original(...args)
    actor.retained.push(signal)
    return signal
  })
}

/** Node forgets an Immediate in its next real turn, so it cannot say whether the program has cleared it. */
export function interceptClearImmediate(patches: Patches): void {
  for (const target of [globalThis, timers])
    patches.replace(target, 'clearImmediate', (_, [immediate], original) => {
      cancellations.get(immediate)?.()
      return original(immediate)
    })
}
