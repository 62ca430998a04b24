import { AsyncLocalStorage } from 'node:async_hooks'

interface Call {
  readonly owner: Callbacks
  isRunning: boolean
}

const current = new AsyncLocalStorage<Call>()

/**
 * Calls the program's functions for one consumer or queue. `close` waits for these calls, so it must know
 * whether its caller is one of them, or it would wait for itself.
 */
export class Callbacks {
  /** Whether the caller belongs to a call that is still running. A timer that outlives the call does not. */
  get isInside(): boolean {
    const call = current.getStore()
    return call?.owner === this && call.isRunning
  }

  /** Returns a promise only if the function is asynchronous, which saves a microtask for each record. */
  run(callback: () => unknown): Promise<unknown> | null {
    const call = { owner: this, isRunning: true }
    let running: Promise<unknown> | null = null
    try {
      const result = current.run(call, callback)
      if (isThenable(result)) running = Promise.resolve(result)
      return running
    } finally {
      const end = () => {
        call.isRunning = false
      }
      if (running === null) end()
      else running.then(end, end)
    }
  }
}

/** Query builders of databases are not promises, but start their query when they are awaited. */
export function isThenable(value: unknown): boolean {
  return typeof (value as PromiseLike<unknown> | undefined)?.then === 'function'
}
