import { AsyncResource } from 'node:async_hooks'
import { type Actor, currentActor, firstLine, isAssertion } from './actor.ts'
import { brief } from './brief.ts'
import type { CallFault } from './options.ts'
import { paceOf } from './plan.ts'

type Method = (...args: unknown[]) => unknown

/** The type of a wrapped object or function, in which every call returns a promise. */
export type Wrapped<T> = T extends (...args: never[]) => unknown
  ? Asynchronous<T>
  : { [K in keyof T]: Asynchronous<T[K]> }

type Asynchronous<F> = F extends (...args: never[]) => PromiseLike<unknown>
  ? F
  : F extends (...args: infer A) => infer R
    ? (...args: A) => Promise<R>
    : F

/**
 * Implements `sim.wrap`: makes an object of the test behave like a remote service. Its methods run in the
 * test's context, so a method that has started finishes even if the calling process is killed.
 */
export function wrap(name: string, target: object, faults: readonly CallFault[]): object {
  const remote =
    (label: string, method: Method, self: unknown) =>
    async (...args: unknown[]) => {
      const caller = currentActor()
      if (caller === undefined || caller.program === null) return method.apply(self, args)
      const passed = args.map(arg => (typeof arg === 'function' ? callback(caller, arg as Method) : arg))
      // Format the arguments now, because the program may change them later.
      const text = `called ${label}(${args.map(brief).join(', ')})`
      return callRemote(caller, {
        name: label,
        text,
        faults,
        signal: signalIn(args),
        invoke: () => method.apply(self, passed),
      })
    }
  if (typeof target === 'function') return remote(name, target as Method, undefined)
  // Proxy an empty object that inherits from the target. If the target is frozen, a direct proxy would not be
  // allowed to return wrapped methods.
  return new Proxy(Object.create(target), {
    get(_, key) {
      const value = Reflect.get(target, key)
      if (typeof value !== 'function' || typeof key === 'symbol' || key in Object.prototype)
        return typeof value === 'function' && key !== 'constructor' ? value.bind(target) : value
      return remote(`${name}.${key}`, value, target)
    },
    set: (_, key, value) => Reflect.set(target, key, value),
  })
}

/**
 * Finds the AbortSignal of a call. The signal is either an argument itself, or the property `signal` of an
 * argument.
 */
function signalIn(args: readonly unknown[]): AbortSignal | undefined {
  return args.flatMap(arg => [arg, Object(arg).signal]).find(value => value instanceof AbortSignal)
}

interface RemoteCall<T> {
  /** The name under which faults are planned for this call, such as `payments.charge`. */
  readonly name: string
  readonly text: string
  readonly faults: readonly CallFault[]
  readonly signal: AbortSignal | undefined
  /** Runs the remote side of the call in the test's context. */
  readonly invoke: () => T | Promise<T>
  /** Describes the result for the timeline. */
  readonly describe?: (result: T) => string
  /** Converts the error of a simulated fault to the error that the caller's library would throw. */
  readonly wrapFault?: (error: Error) => Error
}

/**
 * Simulates a remote call to a fake service. The request and the response each take simulated time, and a
 * fault can be injected when either arrives. An aborted signal rejects the call at once, but a request that
 * is on its way still takes effect, as it does in a real network.
 */
export function callRemote<T>(caller: Actor, call: RemoteCall<T>): Promise<T> {
  const { name, text, faults, signal, invoke, describe = brief, wrapFault = error => error } = call
  if (signal?.aborted) return Promise.reject(signal.reason)
  const { run } = caller
  const { promise, resolve, reject } = Promise.withResolvers<T>()
  const handle = { isAlive: () => true }
  let isAbandoned = false
  const abandon = () =>
    caller.whenRunning(() => {
      isAbandoned = true
      if (caller.program !== null)
        run.history.add(
          caller,
          'notice',
          () => `${caller.name} stopped waiting for ${name}: ${firstLine(signal!.reason)}`,
        )
      finish(() => reject(signal!.reason))
    })
  signal?.addEventListener('abort', abandon)
  const finish = (settle: () => void) => {
    signal?.removeEventListener('abort', abandon)
    caller.handles.delete(handle)
    caller.enter(settle)
  }
  const send = (phase: 'before' | 'after', lacking: CallFault, code: string, proceed: () => void) => {
    const error = () => Object.assign(new Error(`${name} failed: ${code} (a simulated fault)`), { code })
    const step = {
      name,
      phase,
      isWork: true,
      text: () => text,
      faults: faults.filter(fault => fault !== lacking),
    }
    const latencyMs = (paceOf(run.plan).callMs * run.world.chance.between(10, 50)) / 100
    caller.after(latencyMs, () =>
      caller.step({ ...step, proceed, fail: () => finish(() => reject(wrapFault(error()))) }),
    )
  }
  const answer = (settle: () => void) => send('after', 'error', 'ETIMEDOUT', () => finish(settle))
  caller.handles.add(handle)
  send('before', 'dropResponse', 'ECONNREFUSED', () => {
    let outcome = ''
    const late = isAbandoned ? ' (the abandoned call arrived now)' : ''
    caller.did(
      () => text + late,
      () => outcome,
    )
    run.test
      .call(async () => invoke())
      .then(
        result => {
          if (result !== undefined) outcome = `, which returned ${describe(result)}`
          answer(() => resolve(result))
        },
        error => {
          outcome = `, which threw ${firstLine(error)}`
          if (isAssertion(error)) run.fail(error)
          else answer(() => reject(error))
        },
      )
  })
  return promise
}

/**
 * Wraps a callback, such as the body of a transaction, that a process passes to a wrapped object. If the
 * process exits, the callback's promise rejects. The object can then roll back, as a database does when a
 * connection closes.
 */
function callback(caller: Actor, task: Method): Method {
  const scope = new AsyncResource('SimulatedCallback')
  caller.isListening = true
  return (...args) => {
    const { promise, resolve, reject } = Promise.withResolvers()
    const close = () => {
      // Avoid an unhandled rejection if the wrapped object ignores the callback's result, as an event emitter
      // does.
      promise.catch(() => {})
      reject(new Error(`${caller.name} has exited`))
    }
    const handle = { isAlive: () => true, close }
    if (caller.isOver) close()
    else {
      const result = scope.runInAsyncScope(() => caller.call(() => task(...args)))
      if (typeof Object(result).then !== 'function') return result
      caller.handles.add(handle)
      void Promise.resolve(result)
        .then(resolve, reject)
        .finally(() => caller.handles.delete(handle))
    }
    return promise
  }
}
