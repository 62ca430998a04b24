import { type Actor, context, currentActor } from '../actor.ts'
import type { Patches } from './patches.ts'

type Callback = (...args: unknown[]) => unknown

/** The native handle of a node:zlib stream. */
export interface ZlibHandle {
  init: Callback
  write: Callback
  writeSync: Callback
}

/** Makes a compression stream do its work synchronously, but deliver each result in a simulator event. */
export function adoptZlib(handle: ZlibHandle): void {
  const { init, write } = handle
  let onWritten: Callback
  handle.init = (...args) => {
    onWritten = args.find(arg => typeof arg === 'function') as Callback
    return init.apply(handle, args)
  }
  handle.write = (...args) => {
    const actor = currentActor()
    if (actor === undefined) return write.apply(handle, args)
    handle.writeSync(...args)
    return actor.clock.soon(() => onWritten.call(handle))
  }
}

/**
 * Intercepts the callback of a node:crypto job, such as `scrypt`, so that the result arrives in simulated
 * time. Synchronous jobs are not affected, because Node sets `ondone` only on asynchronous jobs.
 */
export function adoptCryptoJob(actor: Actor, job: object): void {
  Object.defineProperty(job, 'ondone', {
    configurable: true,
    set(onDone: Callback) {
      const { promise, resolve } = Promise.withResolvers<unknown[]>()
      Object.defineProperty(job, 'ondone', { value: (...result: unknown[]) => resolve(result) })
      void actor.run.realWork
        .perform(actor, () => promise)
        .then(result => actor.enter(() => onDone.apply(job, result)))
    },
  })
}

export function interceptWebCrypto(patches: Patches): void {
  const prototype = Object.getPrototypeOf(crypto.subtle)
  for (const name of Object.getOwnPropertyNames(prototype)) {
    if (name === 'constructor') continue
    patches.replace(prototype, name, (actor, args, original) => {
      // Start the real call at once, because the program may change its buffers as soon as the call returns.
      const result = context.run(undefined, () => original(...args))
      const settled = Promise.allSettled([result])
      return actor.run.realWork.perform(actor, () => settled.then(() => result))
    })
  }
}
