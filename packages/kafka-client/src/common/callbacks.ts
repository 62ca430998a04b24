import { AsyncLocalStorage } from 'node:async_hooks'

interface Call {
  readonly owner: Callbacks
  isRunning: boolean
}

const current = new AsyncLocalStorage<Call>()
/** After this many synchronous calls, and no other, a handler is expected to stay synchronous. */
const callsBeforeSharing = 100

/**
 * Calls the program's functions for one consumer or queue. `close` waits for these calls, so it must know
 * whether its caller is one of them, or it would wait for itself.
 *
 * Each call gets its own asynchronous context, which costs more than a quick handler does. So the calls of a
 * handler that has always been synchronous share the context of their loop: no timer can fire during them.
 */
export class Callbacks {
  readonly #shared: Call = { owner: this, isRunning: false }
  #calls = 0
  #hasBeenAsynchronous = false

  /** Starts a loop whose synchronous calls may share a context. */
  host<T>(loop: () => T): T {
    return current.run(this.#shared, loop)
  }

  /** Whether the caller belongs to a call that is still running. A timer that outlives the call does not. */
  get isInside(): boolean {
    const call = current.getStore()
    return call?.owner === this && call.isRunning
  }

  /** Returns a promise only if the function is asynchronous, which saves a microtask for each record. */
  run(callback: () => unknown): Promise<unknown> | null {
    const isShared =
      !this.#hasBeenAsynchronous && ++this.#calls > callsBeforeSharing && current.getStore() === this.#shared
    const call = isShared ? this.#shared : { owner: this, isRunning: true }
    call.isRunning = true
    let running: Promise<unknown> | null = null
    try {
      const result = isShared ? callback() : current.run(call, callback)
      if (isThenable(result)) running = Promise.resolve(result)
      return running
    } finally {
      if (running === null) call.isRunning = false
      else this.#endAfter(running, call)
    }
  }

  #endAfter(running: Promise<unknown>, call: Call): void {
    this.#hasBeenAsynchronous = true
    const end = () => {
      call.isRunning = false
    }
    running.then(end, end)
  }
}

/** Query builders of databases are not promises, but start their query when they are awaited. */
export function isThenable(value: unknown): boolean {
  return typeof (value as PromiseLike<unknown> | undefined)?.then === 'function'
}
