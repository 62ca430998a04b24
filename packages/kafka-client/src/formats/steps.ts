// Each schema registry operation is written once, as a generator that yields HTTP requests. The same
// generator can then run either blocking or asynchronously.

import { keepNewest } from '@vivarium/platform/internal/base'
import { isRetriable } from '../common/errors.ts'
import { Callers } from './callers.ts'
import { type FetchAnswer, type FetchRequest, fetchAnswer } from './fetch-answer.ts'
import { fetchNow } from './fetch-now.ts'
import { localRegistry } from './local-registries.ts'

/** Yields the requests that it needs, and gets their answers. */
export type Steps<T> = Generator<FetchRequest, T, FetchAnswer>

const timeoutMs = 10_000

export function runBlocking<T>(steps: Steps<T>): T {
  let step = steps.next()
  while (!step.done)
    step = steps.next(localRegistry(step.value.url)?.(step.value) ?? fetchNow(step.value, timeoutMs))
  return step.value
}

export async function runAsync<T>(
  steps: Steps<T>,
  send: (request: FetchRequest) => Promise<FetchAnswer>,
): Promise<T> {
  let step = steps.next()
  while (!step.done) step = steps.next(await send(step.value))
  return step.value
}

async function sendAsync(request: FetchRequest, cancelled: AbortSignal): Promise<FetchAnswer> {
  return localRegistry(request.url)?.(request) ?? fetchAnswer(request, timeoutMs, undefined, cancelled)
}

interface Loading {
  readonly callers: Callers
  readonly done: Promise<void>
}

/** A value from a registry. It is loaded once. After a failure, `prepare` tries again. */
export class Lazy<T extends {}> {
  readonly #load: () => Steps<T>
  #value: T | undefined
  #loading: Loading | undefined

  readonly #keepsVerdict: boolean
  /** Why the last `prepare` has failed, if another attempt would fail too. */
  #verdict: unknown

  /** With `keepsVerdict`, `get` throws the error of a `prepare` that has failed for good, instead of blocking to ask again. */
  constructor(load: () => Steps<T>, { keepsVerdict = false } = {}) {
    this.#load = load
    this.#keepsVerdict = keepsVerdict
  }

  /** The value, if it has been loaded. */
  get known(): T | undefined {
    return this.#value
  }

  /** Returns the value, and blocks if it has to be loaded. */
  get(): T {
    if (this.#value === undefined && this.#verdict !== undefined) throw this.#verdict
    this.#value ??= runBlocking(this.#load())
    return this.#value
  }

  /** Loads the value without blocking. Concurrent callers share one promise. */
  prepare(): Promise<void> | undefined {
    if (this.#value !== undefined) return undefined
    if (this.#loading === undefined || this.#loading.callers.allGone.aborted) this.#loading = this.#start()
    this.#loading.callers.addCurrent()
    return this.#loading.done
  }

  #start(): Loading {
    const callers = new Callers()
    const done = runAsync(this.#load(), request => sendAsync(request, callers.allGone))
      .then(
        value => {
          this.#value ??= value
        },
        error => {
          if (this.#keepsVerdict && !isRetriable(error)) this.#verdict = error
          throw error
        },
      )
      .finally(() => {
        callers.release()
        if (this.#loading?.callers === callers) this.#loading = undefined
      })
    return { callers, done }
  }
}

/** Most entries of a cache. Damaged records can bring any number of schema ids. */
const maxCached = 10_000

/** Adds an entry to a cache, and evicts the oldest if it is full. */
export function remember<K, V>(cache: Map<K, V>, key: K, value: V): V {
  cache.set(key, value)
  keepNewest(cache, maxCached)
  return value
}
