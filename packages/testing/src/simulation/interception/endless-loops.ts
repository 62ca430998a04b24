/**
 * Ends a loop that awaits only settled promises, such as `for (;;) await fake.write()` without `sim.wrap`.
 *
 * Such a loop never leaves the microtask queue, so no timer can fire: neither a timer of the simulation, nor
 * the timeout of the test runner. A promise hook counts the microtasks since the last event of a simulation.
 * When the count is too high, the hook asks V8 to terminate the running JavaScript, which empties the
 * microtask queue and returns to the event loop. Throwing would not work, because an exception from a hook
 * does not reach the loop.
 */
import v8 from 'node:v8'
import { type Actor, context, currentActor } from '../actor.ts'
import { errorAtCaller } from './real-io.ts'

const maxMicrotasks = 1_000_000
/**
 * The number of microtasks between two checks for an endless loop. The promise hook runs for every microtask,
 * so checking on each call would be too slow.
 */
const checkInterval = 10_000

/** Watches for endless loops until the returned function is called. */
export function watchForEndlessLoops(): () => void {
  let microtasks = 0
  let suspect: { actor: Actor; event: number; since: number } | null = null
  return v8.promiseHooks.onAfter(() => {
    if (++microtasks % checkInterval !== 0) return
    const actor = currentActor()
    if (actor === undefined) return
    const event = actor.run.world.steps
    if (suspect?.actor.run !== actor.run || suspect.event !== event)
      suspect = { actor, event, since: microtasks }
    const count = microtasks - suspect.since
    if (count === maxMicrotasks) reportAtNextPromise(actor)
    else if (count > maxMicrotasks) terminateMicrotasks()
  }) as () => void
}

/**
 * Fails the run when the endless loop next creates a promise. The loop's code is on the stack at that moment,
 * so the error can name its file and line.
 */
function reportAtNextPromise(actor: Actor): void {
  const stop = v8.promiseHooks.onInit(() => {
    stop()
    actor.run.refuse(
      errorAtCaller(
        place =>
          `${actor.name} is in a loop ${place} that has awaited ${maxMicrotasks} promises without letting simulated time pass. If the loop calls a fake, pass it the result of sim.wrap. Otherwise, let the loop wait for a timer`,
      ),
    )
  })
}

function terminateMicrotasks(): void {
  const session = new (process.getBuiltinModule('node:inspector').Session)()
  session.connect()
  // Disconnect in the next turn of the event loop. Scheduling that turn also makes Node run the `nextTick`
  // callbacks that the termination leaves behind.
  context.run(undefined, () => setImmediate(() => session.disconnect()))
  session.post('Runtime.terminateExecution')
  // Spin until V8 acts on the termination request. V8 checks for such requests while it runs a loop.
  // Terminating later, inside another callback, would leave Node's stack of async ids corrupt.
  for (let iteration = 0; iteration < 1e9; iteration++);
}
