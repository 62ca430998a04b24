/**
 * Cancels a request to a schema registry when all clients that wait for it are closed.
 *
 * A pending request keeps the process alive. But formats belong to no client, and several clients can share one
 * request. A client therefore passes its `closing` signal with `onBehalfOf`, which also reaches the formats that
 * a program has wrapped in its own.
 */

/** The signal of the client that is calling a format; null if the program calls the format directly. */
let current: AbortSignal | null = null

/** Runs the synchronous part of `prepare` for the client whose signal is `closing`. */
export function onBehalfOf<T>(closing: AbortSignal | null, prepare: () => T): T {
  const outer = current
  current = closing
  try {
    return prepare()
  } finally {
    current = outer
  }
}

/** Returns a function that runs `prepare` later, on behalf of the current client. */
export function forSameCaller<T>(prepare: () => T): () => T {
  const closing = current
  return () => onBehalfOf(closing, prepare)
}

/** The clients that wait for one value from a registry. */
export class Callers {
  readonly #signals = new Set<AbortSignal | null>()
  readonly #gone = new AbortController()
  readonly allGone: AbortSignal = this.#gone.signal

  readonly #check = () => {
    if (this.#signals.values().every(signal => signal?.aborted)) this.#gone.abort()
  }

  addCurrent(): void {
    if (this.#signals.has(current)) return
    this.#signals.add(current)
    current?.addEventListener('abort', this.#check)
    this.#check()
  }

  /** Call it when the requests have ended. */
  release(): void {
    for (const signal of this.#signals) signal?.removeEventListener('abort', this.#check)
  }
}
